using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Reads and atomically replaces small text files, whose last line is the CRC-32C of the other lines.
/// </summary>
public static class ChecksummedTextFile
{
    private const int MaxBytes = 16 * 1024 * 1024; // The file "peers" has a line for each node that ever connected.

    /// <summary>
    /// Replaces the file atomically. A file in the root directory is durable when this method returns. For a file in a
    /// subdirectory, the caller must also sync that subdirectory.
    /// </summary>
    public static void Write(IFileSystem files, string name, IEnumerable<string> lines)
    {
        string temporary = name + ".tmp";
        if (files.Exists(temporary)) { files.Delete(temporary); }
        string text = string.Concat(lines.Select(line => line + "\n"));
        using (IFile file = files.Open(temporary, OpenMode.Create))
        {
            file.Write(0, Encoding.ASCII.GetBytes(text + ChecksumLine(text) + "\n"));
            file.Sync();
        }

        files.Rename(temporary, name);
        files.SyncDirectory("");
    }

    /// <summary>Returns the lines without the checksum line. The result has at least one line.</summary>
    /// <exception cref="CorruptFileException">The checksum does not match.</exception>
    public static string[] Read(IFileSystem files, string name)
    {
        using IFile file = files.Open(name, OpenMode.Read);
        byte[] bytes = new byte[Math.Min(file.Length, MaxBytes)];
        string text = Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes));
        string[] lines = text.Split('\n');
        bool isValid =
            lines.Length >= 3 && lines[^1].Length == 0 && lines[^2] == ChecksumLine(text[..^(lines[^2].Length + 1)]);
        return isValid
            ? lines[..^2]
            : throw new CorruptFileException(name, 0, "the checksum in its last line does not match");
    }

    private static string ChecksumLine(string text) =>
        "crc32c " + Crc32C.Compute(Encoding.ASCII.GetBytes(text)).ToString("x8", CultureInfo.InvariantCulture);
}
