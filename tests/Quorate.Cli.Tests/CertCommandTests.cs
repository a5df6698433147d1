using Quorate.Fixtures;
using Quorate.Node.Tls;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class CertCommandTests
{
    // Goal: what an issuing authority makes can be checked by those that know its root alone.
    [Fact]
    public async Task A_certificate_is_written_with_the_authorities_below_the_root()
    {
        using var directory = new TempDirectory();
        var chain = new TestChain(directory.Path);
        string ca = Path.Combine(directory.Path, "ca");
        await File.WriteAllTextAsync(ca + ".crt", await File.ReadAllTextAsync(chain.BetweenFile) + await File.ReadAllTextAsync(chain.RootFile));
        File.Copy(chain.BetweenKeyFile, ca + ".key");
        using var error = new StringWriter();
        Assert.Equal((0, ""), (await CommandLine.RunAsync(["cert", "node", "a", "--dir", directory.Path], new StringWriter(), error), error.ToString()));
        Assert.Equal(["CN=a", "CN=between"], TlsFiles.ReadAuthorities(Path.Combine(directory.Path, "a.crt")).Select(static c => c.Subject));
    }
}
