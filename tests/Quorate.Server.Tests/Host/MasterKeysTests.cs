using System.Text;
using Quorate.Fixtures;
using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>Key files and key commands.</summary>
public sealed class MasterKeysTests : IDisposable
{
    private const string First = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    private const string Second = "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void A_file_and_a_command_yield_the_same_keys_and_the_first_is_current()
    {
        File.WriteAllText(_file, $"# new\r\n {First} \r\n\r\n{Second}\r\n{First}", Encoding.Unicode);
        MasterKeys keys = MasterKeys.Load("--key", _file, null)!;
        Assert.Equal([First, Second], keys.All.Select(static key => Convert.ToBase64String(key.Bytes)));
        Assert.Same(keys.All[0], keys.Current);
        Assert.Same(keys.All[1], keys.Find(keys.All[1].Id));
        Assert.Matches("^[0-9a-f]{16}, [0-9a-f]{16}$", keys.ToString());
        Assert.Equal(keys.ToString(), MasterKeys.Load("--key", null, $"cat '{_file}'")!.ToString());
        Assert.Null(MasterKeys.Load("--key", null, null));
    }

    [Fact]
    public void Only_quotes_and_spaces_have_a_meaning_in_a_command() => Assert.Equal(
        [@"C:\a b\c", "it's", "", "$HOME;", "|", "x=\"y z\""],
        KeyCommand.Split("--key", """ "C:\a b\c"  "it's" '' $HOME; | x='"y z"' """));

    [Theory]
    [InlineData("/absent", null, "--key-file /absent cannot be read")]
    [InlineData(First, null, "(key not shown) cannot be read")]
    [InlineData("/dev/null", null, "provides no key")]
    [InlineData("/dev/zero", null, "is larger than 65536 bytes")]
    [InlineData("/dev/null", "true", "cannot be combined")]
    [InlineData(null, " ", "names no program")]
    [InlineData(null, "TOKEN=a/b vault", "--key-command cannot begin with NAME=VALUE")]
    [InlineData(null, "echo 'a", "quote that is not closed")]
    [InlineData(null, "/absent " + First, "'/absent' cannot be started")]
    [InlineData(null, "echo " + First + Second, "line 1 is not a key of 32 bytes")]
    [InlineData(null, "echo AQEBAQEBAQEBAQEBAQEBAQ==", "line 1 is not a key of 32 bytes")]
    [InlineData(null, "yes " + First, "printed more than 65536 bytes")]
    [InlineData(null, $"sh -c 'echo {First}; echo denied {First} >&2; exit 7'", "exit code 7: denied (key not shown)")]
    [InlineData(null, "sh -c 'echo Error: >&2; echo >&2; echo sealed >&2; exit 2'", "exit code 2: Error: sealed")]
    [InlineData(null, "printf %064d 7", "It looks like hex")]
    [InlineData(null, "Quorate.Server.Tests --help", "no directory of PATH has")] // It is in the current directory.
    public void An_error_names_the_cause_and_no_key(string? file, string? command, string words)
    {
        string message = Assert.Throws<MasterKeyException>(() => MasterKeys.Load("--key", file, command)).Message;
        Assert.Contains(words, message, StringComparison.Ordinal);
        Assert.DoesNotContain(First[..8], message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_that_has_failed_is_run_again()
    {
        string command = $"sh -c 'if rm {_file}; then exit 2; fi; echo {First}'";
        Assert.NotNull(await KeyCommand.RetryAsync(
            () => MasterKeys.Load("--key", null, command), TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("false", 1)]
    [InlineData("sh -c 'false | cat'", 1)]
    [InlineData("/absent", 3)]
    public void A_supervisor_restarts_a_member_only_if_the_key_service_may_return(string command, int code) =>
        Assert.Equal(code, (int?)ServerHost.CodeOf(
            Assert.Throws<MasterKeyException>(() => MasterKeys.Load("--key", null, command))));

    [Fact]
    [Trait("Category", "Slow")]
    public void A_child_that_keeps_the_output_open_does_not_fail_the_command() => Assert.NotNull(
        MasterKeys.Load("--key", null, $"sh -c 'echo {First}; while test -e {_file}; do sleep 1; done &'"));

    [Fact]
    public void A_key_of_zeros_opens_only_an_existing_directory_and_exposed_keys_are_reported()
    {
        using var directory = new TempDirectory();
        File.WriteAllText(_file, Convert.ToBase64String(new byte[MasterKey.Length]));
        var settings = new ServerSettings { DataDir = directory.Path, EncryptionKeyFile = _file };
        Assert.Throws<MasterKeyException>(() => ServerEncryption.LoadKeys(settings));

        KeysFile.Open(new RealFileSystem(directory.Path), MasterKeys.Load("--key", _file, null));
        string zero = Assert.Single(ServerEncryption.Exposures(settings, ServerEncryption.LoadKeys(settings)));
        Assert.Contains("zero bytes", zero, StringComparison.Ordinal);

        if (OperatingSystem.IsWindows()) { return; }
        File.SetUnixFileMode(_file, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        Assert.Contains(_file, Assert.Single(ServerEncryption.Exposures(settings, null)), StringComparison.Ordinal);
        settings = settings with { EncryptionKeyFile = "", PeerTls = new() { KeyFile = _file } };
        Assert.Single(ServerEncryption.Exposures(settings, null));
    }

    [Fact]
    public void A_command_that_does_not_end_is_stopped() => Assert.Contains(
        "did not finish within",
        Assert.Throws<MasterKeyException>(() => KeyCommand.Run("--key", "sleep 600", TimeSpan.FromMilliseconds(50)))
            .Message,
        StringComparison.Ordinal);
}
