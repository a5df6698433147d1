using System.CommandLine;
using System.Net.Security;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Node.Tls;

namespace Quorate.Migrate;

/// <summary>Where one of the two sides of a migration is: URLs, TLS, user.</summary>
internal sealed class MigrationSideOptions
{
    private readonly Option<string> _urls;
    private readonly Option<string?> _cacert;
    private readonly Option<string?> _cert;
    private readonly Option<string?> _key;
    private readonly Option<string?> _user;

    /// <param name="name">Of the side: from or to.</param>
    /// <param name="description">What its URLs are.</param>
    /// <param name="rights">What its user must be allowed to.</param>
    /// <param name="isRequired">False if the command can run without this side.</param>
    public MigrationSideOptions(string name, string description, string rights, bool isRequired = true)
    {
        _urls = new("--" + name) { Description = description, HelpName = "addresses", Required = isRequired };
        _cacert = new Option<string?>($"--{name}-cacert")
        {
            Description = $"CA certificates (PEM) that verify the --{name} server.",
            HelpName = "path",
        };
        _cert = new Option<string?>($"--{name}-cert")
        {
            Description = $"Client certificate (PEM) for the --{name} server.",
            HelpName = "path",
        };
        _key = new Option<string?>($"--{name}-key")
        {
            Description = $"Private key (PEM) of --{name}-cert.",
            HelpName = "path",
        };
        _user = new Option<string?>($"--{name}-user")
        {
            Description = $"User {rights} on the --{name} server. If you give no password, the command prompts for it.",
            HelpName = "name[:password]",
        };
    }

    /// <summary>Gives a verb these options.</summary>
    public void AddTo(Verb verb) => verb.AddGroup(
        Name switch
        {
            "--from" => "Source options",
            "--to" => "Destination options",
            "--from-registry" => "Source registry options",
            _ => "Destination registry options",
        },
        _urls, _cacert, _cert, _key, _user);

    /// <summary>True if the command line has one of these options.</summary>
    public bool IsUsed(ParseResult parsed) =>
        new Option[] { _urls, _cacert, _cert, _key, _user }.Any(option => parsed.GetResult(option) is not null);

    /// <summary>The option with the URLs.</summary>
    public string Name => _urls.Name;

    /// <summary>The URLs as they were given.</summary>
    public string Urls(ParseResult parsed) => parsed.GetValue(_urls)!;

    /// <summary>The user; null: none was given.</summary>
    public UserLogin? User(ParseResult parsed) => parsed.GetValue(_user) is { } text ? PasswordInput.UserOf(_user.Name, text, password: null) : null;

    /// <summary>What was said of TLS; null: nothing.</summary>
    /// <exception cref="CliException">A file cannot be used.</exception>
    public SslClientAuthenticationOptions? Tls(ParseResult parsed)
    {
        (string? cacert, string? cert, string? key) = (parsed.GetValue(_cacert), parsed.GetValue(_cert), parsed.GetValue(_key));
        if (cert is null != key is null)
        {
            throw new CliException(ExitCode.Usage, $"{_cert.Name} and {_key.Name} must be given together.");
        }

        try
        {
            return cacert is null && cert is null ? null : ClientTls.Options(cacert, cert, key, false);
        }
        catch (TlsFileException e)
        {
            throw new CliException(ExitCode.Usage, e.Message, e);
        }
    }

    /// <summary>A client of the etcd API there.</summary>
    public RpcClient Connect(ParseResult parsed)
    {
        SslClientAuthenticationOptions? tls = Tls(parsed);
        return new RpcClient(Common.EndpointUris(Name, Urls(parsed), tls is not null), tls: tls, user: User(parsed));
    }
}
