using System.Text;
using Quorate.Node.Encryption;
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
    public void An_error_names_the_cause_and_no_key(string? file, string? command, string words)
    {
        string message = Assert.Throws<MasterKeyException>(() => MasterKeys.Load("--key", file, command)).Message;
        Assert.Contains(words, message, StringComparison.Ordinal);
        Assert.DoesNotContain(First[..8], message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_that_does_not_end_is_stopped() => Assert.Contains(
        "did not finish within",
        Assert.Throws<MasterKeyException>(() => KeyCommand.Run("--key", "sleep 600", TimeSpan.FromMilliseconds(50)))
            .Message,
        StringComparison.Ordinal);
}
