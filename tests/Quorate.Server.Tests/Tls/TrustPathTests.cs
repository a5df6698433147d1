extern alias node;

using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Xunit;
using TrustPath = node::Quorate.Node.Tls.TrustPath;

namespace Quorate.Server.Tests.Tls;

public sealed class TrustPathTests
{
    private const string ClientUsage = "1.3.6.1.5.5.7.3.2";
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    private readonly Dictionary<string, X509Certificate2> _certificates = [];

    public TrustPathTests()
    {
        Add("root", issuer: null, isAuthority: true);
        Add("issuing", "root", isAuthority: true);
        Add("leaf", "issuing");
        Add("late", "issuing", days: -1);
        Add("server", "issuing", usage: ServerUsage);
        Add("below leaf", "leaf");

        // The same names as above, and other keys.
        Add("impostor", issuer: null, isAuthority: true, subject: "issuing");
        Add("forged", "impostor");
        Add("second root", issuer: null, isAuthority: true, subject: "root");
        Add("of second root", "second root");

        Add("ended", "root", isAuthority: true, days: -1);
        Add("below ended", "ended");
        Add("no authority", "root", isAuthority: null);
        Add("below no authority", "no authority");
    }

    // Goal: each certificate of a file ends a chain, as in Go, and nobody is trusted whom Go would not trust.
    [Theory]
    [InlineData("leaf", "issuing", "", null)]
    [InlineData("leaf", "issuing", "issuing", null)]
    [InlineData("leaf", "issuing", "issuing,root", null)]
    [InlineData("leaf", "issuing,root", "", null)]
    [InlineData("leaf", "root", "issuing", null)]
    [InlineData("leaf", "root", "", "untrusted")]
    [InlineData("leaf", "", "issuing,root", "untrusted")]
    [InlineData("leaf", "leaf", "", null)]
    [InlineData("leaf", "server", "issuing", "untrusted")]
    [InlineData("late", "issuing", "", "expired")]
    [InlineData("server", "issuing", "", "wrong-usage")]
    [InlineData("forged", "issuing", "", "untrusted")]
    [InlineData("forged", "issuing", "root", "untrusted")]
    [InlineData("forged", "issuing", "impostor", "untrusted")]
    [InlineData("below leaf", "leaf", "", "untrusted")]
    [InlineData("below ended", "ended", "", "expired")]
    [InlineData("below no authority", "no authority", "", "untrusted")]
    [InlineData("of second root", "root,second root", "", null)]
    [InlineData("of second root", "second root,root", "", null)]
    [InlineData("of second root", "root", "", "untrusted")]
    public void Each_authority_of_a_file_ends_a_chain(string certificate, string authorities, string sent, string? kind)
    {
        using var chain = new X509Chain { ChainPolicy = TrustPath.Policy(Collection(authorities)) };
        chain.ChainPolicy.ExtraStore.AddRange(Collection(sent));
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ClientUsage));
        bool isBuilt = chain.Build(_certificates[certificate]);
        TrustPath path = TrustPath.Find(_certificates[certificate], chain, isBuilt ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateChainErrors);
        Assert.Equal(kind, path.FindRejection()?.Kind);
        Assert.Equal(certificate, path.Certificates[0].GetNameInfo(X509NameType.SimpleName, forIssuer: false));
    }

    private X509Certificate2Collection Collection(string names) =>
        [.. names.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(n => _certificates[n])];

    // Without key identifiers, so that an issuer is known by its name alone. An authority that says nothing of it: null.
    private void Add(string name, string? issuer, bool? isAuthority = false, int days = 1, string usage = ClientUsage, string? subject = null)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={subject ?? name}", key, HashAlgorithmName.SHA256);
        if (isAuthority is { } said) { request.CertificateExtensions.Add(new X509BasicConstraintsExtension(said, hasPathLengthConstraint: false, 0, critical: true)); }
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            isAuthority == false ? X509KeyUsageFlags.DigitalSignature : X509KeyUsageFlags.KeyCertSign, critical: true));
        if (isAuthority == false) { request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false)); }
        DateTimeOffset until = DateTimeOffset.UtcNow.AddDays(days);
        var generator = X509SignatureGenerator.CreateForECDsa((issuer is null ? key : _certificates[issuer].GetECDsaPrivateKey())!);
        X509Certificate2 made = request.Create(
            issuer is null ? request.SubjectName : _certificates[issuer].SubjectName, generator, until.AddDays(-30), until, RandomNumberGenerator.GetBytes(8));
        _certificates.Add(name, made.CopyWithPrivateKey(key));
    }
}
