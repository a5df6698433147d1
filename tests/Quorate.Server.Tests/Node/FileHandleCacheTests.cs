using Microsoft.Win32.SafeHandles;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>More files are read than may be open.</summary>
public sealed class FileHandleCacheTests : IDisposable
{
    private const int Files = 20;
    private const int Most = 3;

    private readonly TempDirectory _directory = new();
    private readonly RealFileSystem _files;
    private readonly IFile[] _opened;

    public FileHandleCacheTests()
    {
        _files = new RealFileSystem(_directory.Path, Most);
        _files.CreateDirectory("d/e");
        _opened = [.. Enumerable.Range(0, Files).Select(i =>
        {
            Write(PathOf(i), $"{i:00}");
            return _files.Open(PathOf(i), OpenMode.Read);
        })];
    }

    public void Dispose()
    {
        foreach (IFile file in _opened) { file.Dispose(); }
        _directory.Dispose();
    }

    [Fact]
    public void Few_are_open_and_all_are_read()
    {
        for (int round = 0; round < 3; round++)
        {
            for (int i = 0; i < Files; i++)
            {
                Assert.Equal($"{i:00}", Read(i));
                Assert.Equal(2, _opened[i].Length);
                if (OperatingSystem.IsLinux()) { Assert.InRange(OpenNow(), 1, Most); }
            }
        }

        foreach (IFile file in _opened) { file.Dispose(); }
        Assert.All(_opened, static file => Assert.Throws<ObjectDisposedException>(() => file.Read(0, new byte[2])));
        if (OperatingSystem.IsLinux()) { Assert.Equal(0, OpenNow()); }
    }

    // Goal: whoever has a file open reads it to the end, whatever becomes of its name. Method: a name of each kind goes: of a directory above, of the file, and to another file.
    [Fact]
    public void A_file_that_was_closed_for_others_outlives_its_name()
    {
        Assert.SkipWhen(Platform.IsWindows, "Windows does not rename a directory with open files");
        Write("other", "xx");
        _files.Rename("other", PathOf(0));
        _files.Delete(PathOf(1));
        _files.Rename("d", "gone");
        Write("d.0", "xx"); // A neighbour in the order of names.
        _files.DeleteDirectory("gone");
        for (int i = 0; i < Files; i++) { Assert.Equal($"{i:00}", Read(i)); }
        foreach (IFile file in _opened) { file.Dispose(); }
        if (OperatingSystem.IsLinux()) { Assert.Equal(0, OpenNow()); }
    }

    [Fact]
    public void Many_threads_read_what_others_close()
    {
        Parallel.For(0, 8, thread =>
        {
            var random = new Prng((ulong)thread);
            for (int read = 0; read < 500; read++)
            {
                int i = random.Below(Files);
                Assert.Equal($"{i:00}", Read(i));
            }
        });
        if (OperatingSystem.IsLinux()) { Assert.InRange(OpenNow(), 1, Most); }
    }

    // Goal: who found a file closed, and got to it only after its name had gone, does not have it closed again: nobody could open it any more.
    [Fact]
    public void A_file_without_a_name_is_not_closed_again()
    {
        var room = new FileHandleCache(1, Open);
        ReadOnlyFile[] files = [.. Enumerable.Range(0, 3).Select(i => new ReadOnlyFile(PathOf(i), Open(PathOf(i)), new ReadLatencyMonitor(), room))];
        foreach (ReadOnlyFile file in files) { room.Add(file); } // The first is closed.
        room.Pin(PathOf(0));
        room.Reopen(files[0]);
        foreach (ReadOnlyFile file in files) { Assert.Equal(2, file.Read(0, new byte[2])); }
        foreach (ReadOnlyFile file in files) { file.Dispose(); }

        SafeFileHandle Open(string path) => File.OpenHandle(Path.Combine(_directory.Path, path));
    }

    // Goal: what somebody else has deleted is damage, which other members mend.
    [Fact]
    public void A_file_that_is_gone_is_damage()
    {
        File.Delete(Path.Combine(_directory.Path, PathOf(0)));
        Assert.Equal(PathOf(0), Assert.Throws<CorruptFileException>(() => Read(0)).FilePath);
        Assert.Equal("01", Read(1));
    }

    private static string PathOf(int i) => i % 2 == 0 ? $"d/{i}" : $"d/e/{i}";

    // Of the files here, as the system counts them.
    private int OpenNow() => Directory.GetFiles("/proc/self/fd").Count(descriptor =>
    {
        try { return File.ResolveLinkTarget(descriptor, returnFinalTarget: false)?.FullName.StartsWith(_directory.Path, StringComparison.Ordinal) == true; }
        catch (IOException) { return false; } // Another test's, closed meanwhile.
    });

    private string Read(int i)
    {
        byte[] bytes = new byte[2];
        Assert.Equal(2, _opened[i].Read(0, bytes));
        return System.Text.Encoding.UTF8.GetString(bytes);
    }

    private void Write(string path, string text)
    {
        using IFile file = _files.Open(path, OpenMode.Create);
        file.Write(0, System.Text.Encoding.UTF8.GetBytes(text));
    }
}
