using System.Text.RegularExpressions;
using Quorate.Doctor;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Cli.Tests.House;

/// <summary>What can be checked about other systems without running on them.</summary>
public sealed partial class PlatformTests
{
    [Fact]
    public void Only_Platform_asks_which_system_it_is() => Assert.Equal(
        ["src/Quorate.Node/Platform.cs"],
        Repository.Sources("src").Where(static path => Question().IsMatch(File.ReadAllText(Repository.Path(path)))));

    [Theory]
    [InlineData("linux", "amd64")]
    [InlineData("linux", "arm64")]
    [InlineData("darwin", "amd64")]
    [InlineData("darwin", "arm64")]
    public void The_constants_equal_those_of_Go(string system, string processor)
    {
        bool isLinux = system == "linux";
        UnixConstants numbers = isLinux ? UnixConstants.Linux : UnixConstants.MacOS;
        Dictionary<string, int> go = Constant()
            .Matches(GoSource($"zerrors_{system}_{processor}.go") + (isLinux ? GoSource("zerrors_linux.go") : ""))
            .ToDictionary(static one => one.Groups[1].Value, static one => Convert.ToInt32(one.Groups[2].Value, 16));
        (string Name, int Value)[] different =
        [
            ("EAGAIN", numbers.WouldBlock), ("ENOTEMPTY", numbers.NotEmpty), ("ENOTSUP", numbers.NotSupported),
            ("ESTALE", numbers.StaleHandle), ("EDQUOT", numbers.QuotaExceeded), ("O_CLOEXEC", numbers.CloseOnExec),
            ("CLOCK_THREAD_CPUTIME_ID", numbers.ThreadClock), ("RLIMIT_NOFILE", numbers.OpenFilesLimit),
            (isLinux ? "CLOCK_BOOTTIME" : "CLOCK_MONOTONIC", numbers.BootClock), ("F_FULLFSYNC", numbers.FullSync),
            ("SIGSTOP", numbers.StopSignal), ("SIGCONT", numbers.ContinueSignal),
        ];
        (string Name, int Value)[] shared =
        [
            ("EPERM", Libc.NotPermitted), ("ENOENT", Libc.NoEntry), ("EINTR", Libc.Interrupted),
            ("EACCES", Libc.AccessDenied), ("EEXIST", Libc.Exists), ("EXDEV", Libc.CrossDevice),
            ("ENOTDIR", Libc.NotDirectory), ("EINVAL", Libc.InvalidArgument), ("ENFILE", Libc.FileTableFull),
            ("EMFILE", Libc.TooManyFiles), ("ENOTTY", Libc.InappropriateIoctl), ("ENOSPC", Libc.NoSpace),
            ("EROFS", Libc.ReadOnly), ("EMLINK", Libc.TooManyLinks),
        ];
        Assert.Equal(typeof(UnixConstants).GetProperties().Length, different.Length);
        Assert.All(different.Concat(shared), one => Assert.Equal(go.GetValueOrDefault(one.Name), one.Value));
        Assert.Equal(Libc.LockExclusiveNoWait, go["LOCK_EX"] | go["LOCK_NB"]);
        Assert.Equal(Libc.LockSharedNoWait, go["LOCK_SH"] | go["LOCK_NB"]);
    }

    [Fact]
    public void Every_import_says_on_which_systems_it_is_used() => Assert.Equal(
        NativeCallTests.Imports(),
        SystemCallChecks.All.SelectMany(static one => one.Names.Split(' ').Select(name => $"{one.Library} {name}"))
            .Order(StringComparer.Ordinal));

    // Go does not need creat, signal or tcgetpgrp. All are in POSIX, which macOS implements.
    [Fact]
    public void Go_imports_the_functions_for_macOS_from_the_same_library()
    {
        string go = GoSource("zsyscall_darwin_arm64.go");
        Assert.Equal(
            ["creat", "signal", "tcgetpgrp"],
            SystemCallChecks.All.Where(static one => one.On.HasFlag(Systems.MacOS))
                .SelectMany(static one => one.Names.Split(' '))
                .Where(name => !go.Contains($" {name} \"/usr/lib/libSystem.B.dylib\"", StringComparison.Ordinal)));
    }

    [Fact]
    public void Doctor_finds_that_the_calls_of_this_system_work()
    {
        Finding finding = SystemCallChecks.Run(SystemCallChecks.All);
        Assert.True(finding.Severity == Severity.Ok, finding.What);
    }

    [Fact]
    public void Doctor_names_the_calls_that_fail()
    {
        const Systems Everywhere = Systems.Linux | Systems.MacOS | Systems.Windows;
        Finding finding = SystemCallChecks.Run(
        [
            new(Everywhere, "libc", "good", static _ => true),
            new(Everywhere, "libc", "wrong", static _ => false),
            new(Everywhere, "libc", "missing", static _ => throw new EntryPointNotFoundException("not there")),
        ]);
        Assert.Equal(Severity.Problem, finding.Severity);
        Assert.EndsWith(": wrong: wrong result; missing: not there", finding.What, StringComparison.Ordinal);
    }

    // Go generates these files from each system's headers.
    private static string GoSource(string file)
    {
        string? path = (Directory.Exists("/usr/share") ? Directory.GetDirectories("/usr/share", "go-1*") : [])
            .Select(go => $"{go}/src/cmd/vendor/golang.org/x/sys/unix/{file}").FirstOrDefault(File.Exists);
        Assert.SkipWhen(path is null, "Debian's golang-src is not installed; .ci/run installs it");
        return File.ReadAllText(path);
    }

    [GeneratedRegex(@"OperatingSystem\.Is|IsOSPlatform|OSVersion\.Platform")]
    private static partial Regex Question();

    [GeneratedRegex(@"^\s+(\w+)\s+= (?:syscall\.\w+\()?0x([0-9a-f]{1,7})\)?$", RegexOptions.Multiline)]
    private static partial Regex Constant();
}
