using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Xunit;

namespace Quorate.Cli.Tests.House;

/// <summary>
/// Which functions of the C library are called: a name that glibc has and musl (Alpine) has not, or has not for dlsym, would end the process when it is first used there.
/// </summary>
public sealed class NativeCallTests
{
    // All are in .dynsym of musl's libc.so ("readelf --dyn-syms" on that of Debian's package musl), and none is an alias ending in 64, which musl answers to programs
    // linked long ago but, from 1.2.4 on, not to dlsym (get_lfs64 in its ldso/dynlink.c). A new name is looked up there before it is added.
    private static readonly string[] KnownToMusl =
    [
        "access", "adjtimex", "clock_gettime", "creat", "epoll_create1", "epoll_ctl", "epoll_wait", "eventfd",
        "fallocate", "fcntl", "fdatasync", "flock", "fsync", "getpgrp", "getppid", "getrlimit", "getsid", "kill",
        "link", "open", "poll", "posix_fadvise", "ppoll", "recv", "rename", "send", "sendfile", "signal", "statvfs",
        "sync_file_range", "syscall", "tcgetpgrp", "unlink",
    ];

    [Fact]
    public void Every_native_function_is_one_that_musl_has() => Assert.Equal(
        KnownToMusl.Select(static name => $"libc {name}"),
        Imports().Where(static name => name.StartsWith("libc ", StringComparison.Ordinal)));

    /// <summary>The library and the name of each function that the product imports.</summary>
    internal static SortedSet<string> Imports()
    {
        var called = new SortedSet<string>(StringComparer.Ordinal);
        foreach (string assembly in Directory.EnumerateFiles(AppContext.BaseDirectory, "*uorate*.dll"))
        {
            if (Path.GetFileName(assembly) != "Quorate.Cli.Tests.dll") { called.UnionWith(CallsOf(assembly)); }
        }

        return called;
    }

    private static IEnumerable<string> CallsOf(string assembly)
    {
        using var image = new PEReader(File.OpenRead(assembly));
        MetadataReader metadata = image.GetMetadataReader();
        return
        [
            .. metadata.MethodDefinitions.Select(handle => metadata.GetMethodDefinition(handle).GetImport())
                .Where(static import => !import.Module.IsNil)
                .Select(import => $"{metadata.GetString(metadata.GetModuleReference(import.Module).Name)} {metadata.GetString(import.Name)}"),
        ];
    }
}
