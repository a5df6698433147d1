using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Cli;
using Quorate.Node.Tls;

namespace Quorate.Certs;

/// <summary><c>quorate cert ca|member|client|renew</c>: certificates without another tool.</summary>
internal static class CertCommand
{
    public const int AuthorityDays = 3650;
    public const int CertificateDays = 365;

    private const string AuthorityName = "ca";

    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "cert",
        "Create a certificate authority (CA) and TLS certificates. The keys are ECDSA P-256 in PEM "
        + "format, readable only by their owner.",
        "quorate cert ca --dir certs", "quorate cert member a --hosts localhost,127.0.0.1 --dir certs", "quorate cert client alice --dir certs")
    {
        Authority(), Node(), Client(), Renew(),
    };

    /// <summary>Parses the value of <c>--hosts</c>.</summary>
    public static string[] ParseHosts(string text)
    {
        string[] all = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (all.Length == 0)
        {
            throw new CliException(ExitCode.Usage, "--hosts is empty; a server certificate needs at least one host.");
        }

        return all.FirstOrDefault(static one => !IsHost(one)) is { } host
            ? throw new CliException(ExitCode.Usage, $"--hosts has '{host}', which is not a host name or IP address.")
            : all;
    }

    private static Verb Authority()
    {
        Option<string> directory = Directory();
        Option<long> days = Days(AuthorityDays);
        var name = new Option<string>("--name")
        {
            Description = "Common name of the CA. Default: quorate development CA.",
            DefaultValueFactory = _ => "quorate development CA",
        };
        var verb = new Verb(
            "ca", "Create a CA: ca.crt and ca.key. Do not copy the key to the servers.", "quorate cert ca --dir certs")
        {
            directory, name, days,
        };
        verb.SetAction(parsed =>
        {
            string where = parsed.GetValue(directory)!;
            Write(where, AuthorityName, CertificateMaker.Authority(parsed.GetValue(name)!, DateTimeOffset.UtcNow, Validity(parsed, days)));
            TextWriter output = parsed.InvocationConfiguration.Output;
            Told(output, where, AuthorityName);
            output.WriteLine($"Next: quorate cert member NAME --hosts HOST,... --dir {where}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Node()
    {
        Option<string> directory = Directory();
        Option<long> days = Days(CertificateDays);
        Argument<string> name = Name("The member's name, which becomes the certificate's common name.");
        var hosts = new Option<string>("--hosts")
        {
            Description = "Comma-separated host names and IP addresses of the member. Default: localhost,127.0.0.1.",
            HelpName = "hosts",
            DefaultValueFactory = _ => "localhost,127.0.0.1",
        };
        var verb = new Verb(
            "member", "Create a member's certificate for client and peer connections: NAME.crt and NAME.key.",
            "quorate cert member a --hosts a.example.org,10.0.0.1 --dir certs")
        {
            name, hosts, directory, days,
        };
        verb.SetAction(parsed =>
        {
            string[] all = ParseHosts(parsed.GetValue(hosts)!);
            (string where, string file) = Issue(parsed, directory, name, all, days);
            string ca = CertificateFiles.Certificate(where, AuthorityName);
            string pair = $"cert-file {CertificateFiles.Certificate(where, file)}";
            string key = $"key-file {CertificateFiles.Key(where, file)}";
            TextWriter output = parsed.InvocationConfiguration.Output;
            output.WriteLine("Start the server with https:// URLs and these flags:");
            output.WriteLine($"  --{pair} --{key} --trusted-ca-file {ca} --client-cert-auth");
            output.WriteLine($"  --peer-{pair} --peer-{key} --peer-trusted-ca-file {ca} --peer-client-cert-auth");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Client()
    {
        Option<string> directory = Directory();
        Option<long> days = Days(CertificateDays);
        Argument<string> name = Name("The user's name, which becomes the certificate's common name.");
        var verb = new Verb(
            "client", "Create a client certificate: NAME.crt and NAME.key.", "quorate cert client alice --dir certs")
        {
            name, directory, days,
        };
        verb.SetAction(parsed =>
        {
            (string where, string file) = Issue(parsed, directory, name, [], days);
            TextWriter output = parsed.InvocationConfiguration.Output;
            string options = $"--cacert {CertificateFiles.Certificate(where, AuthorityName)} " +
                $"--cert {CertificateFiles.Certificate(where, file)} --key {CertificateFiles.Key(where, file)}";
            output.WriteLine("Pass these flags to etcdctl, or to any quorate command that connects to a server:");
            output.WriteLine($"  --endpoints https://HOST:2379 {options}");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Renew()
    {
        Option<string> directory = Directory();
        Option<long> days = Days(CertificateDays);
        var files = new Argument<string[]>("files")
        {
            Description = "Certificates that the CA in --dir has issued.",
            Arity = ArgumentArity.OneOrMore,
        };
        var verb = new Verb(
            "renew",
            "Replace certificates with new ones for the same keys, names and hosts. Running members need no restart.",
            "quorate cert renew cluster/a/member.crt cluster/b/member.crt --dir cluster")
        {
            files, directory, days,
        };
        verb.SetAction(parsed =>
        {
            (string where, string[] all) = (parsed.GetValue(directory)!, parsed.GetValue(files)!);
            try
            {
                using X509Certificate2 authority = TlsFiles.ReadPair(
                    CertificateFiles.Certificate(where, AuthorityName),
                    CertificateFiles.Key(where, AuthorityName)).Item1;
                string[] texts =
                    [.. all.Select(one => CertificateRenewal.Renew(one, authority, Validity(parsed, days)))];
                foreach ((string file, string text) in all.Zip(texts))
                {
                    CertificateRenewal.Replace(file, text);
                    using var renewed = X509Certificate2.CreateFromPem(text);
                    parsed.InvocationConfiguration.Output.WriteLine(
                        $"{file}: {renewed.Subject}, valid to {renewed.NotAfter.ToUniversalTime():u}");
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException
                or CryptographicException or ArgumentException)
            {
                throw new CliException(ExitCode.Precondition, $"The CA in {where} cannot renew: {e.Message}", e);
            }
        });
        return verb;
    }

    private static (string Directory, string Name) Issue(
        ParseResult parsed, Option<string> directory, Argument<string> name, string[] hosts, Option<long> days)
    {
        (string where, string file) = (parsed.GetValue(directory)!, parsed.GetValue(name)!);
        if (file == AuthorityName || file.AsSpan().IndexOfAnyExcept(Allowed) >= 0 || file.StartsWith('.') || file.Length > 64)
        {
            throw new CliException(
                ExitCode.Usage,
                $"'{file}' is not a valid name. Use up to 64 letters, digits, '.', '_', '@' and '-'. The name must not "
                + $"start with '.' or be '{AuthorityName}'.");
        }

        try
        {
            (X509Certificate2 authority, X509Certificate2Collection above) = TlsFiles.ReadPair(
                CertificateFiles.Certificate(where, AuthorityName), CertificateFiles.Key(where, AuthorityName));
            using (authority)
            {
                CertificatePem issued = CertificateMaker.Issue(authority, file, hosts, DateTimeOffset.UtcNow, Validity(parsed, days));
                Write(where, file, issued with { Certificate = issued.Certificate + Between([authority, .. above]) });
            }
        }
        catch (TlsFileException e)
        {
            throw new CliException(
                ExitCode.Precondition, $"{e.Message}; create a CA first: quorate cert ca --dir {where}", e);
        }

        Told(parsed.InvocationConfiguration.Output, where, file);
        return (where, file);
    }

    // Whoever trusts the root alone needs these to get there; a root is never sent.
    private static string Between(X509Certificate2Collection authorities) => string.Concat(
        authorities.Where(static a => !a.SubjectName.RawData.AsSpan().SequenceEqual(a.IssuerName.RawData)).Select(static a => a.ExportCertificatePem() + "\n"));

    private static readonly System.Buffers.SearchValues<char> Allowed =
        System.Buffers.SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._@-");

    private static void Write(string directory, string name, CertificatePem pem)
    {
        try
        {
            CertificateFiles.WriteNew(directory, name, pem);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCode.Precondition, e.Message, e);
        }
    }

    private static void Told(TextWriter output, string directory, string name)
    {
        (X509Certificate2 certificate, _) = TlsFiles.ReadPair(CertificateFiles.Certificate(directory, name), CertificateFiles.Key(directory, name));
        using (certificate)
        {
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{CertificateFiles.Certificate(directory, name)} and {CertificateFiles.Key(directory, name)}: {certificate.Subject}, valid to {certificate.NotAfter.ToUniversalTime():u}"));
        }
    }

    private static bool IsHost(string text) => IPAddress.TryParse(text, out _) || Uri.CheckHostName(text.Replace("*.", "", StringComparison.Ordinal)) == UriHostNameType.Dns;

    private static Option<string> Directory() =>
        new("--dir")
        {
            Description = "Directory of the certificate files. Default: certs.",
            HelpName = "path",
            DefaultValueFactory = _ => "certs",
        };

    private static Option<long> Days(int otherwise) => new("--days")
    {
        Description = $"Validity period, limited to that of the CA. A plain number means days. Default: {otherwise}d.",
        HelpName = "duration",
        CustomParser = Quantity.WholeDays,
        DefaultValueFactory = _ => otherwise,
    };

    private static Argument<string> Name(string description) => new("name") { Description = description };

    private static TimeSpan Validity(ParseResult parsed, Option<long> days) =>
        parsed.GetValue(days) is >= 1 and <= 36_500 and long count
        ? TimeSpan.FromDays((int)count)
        : throw new CliException(ExitCode.Usage, $"--days is {parsed.GetValue(days)}; it must be 1 to 36500.");
}
