using System.CommandLine;
using System.Net.Security;
using Quorate.Client.Calls;
using Quorate.Node.Tls;
using Quorate.StateMachines.Cluster;

namespace Quorate.Cli;

/// <summary>
/// <c>--endpoints a,b</c>, and with it <c>--keyspace</c>, <c>--user</c> and the options of TLS under etcdctl's names; each has an environment variable, as there.
/// Added to a <see cref="Verb"/>, it brings them along.
/// </summary>
internal sealed class EndpointsOption : Option<string>
{
    private readonly Option<string?> _cacert = File(
        "--cacert", "CA certificates (PEM) that verify the servers. Default: the system's trust store.");
    private readonly Option<string?> _cert = File("--cert", "Client certificate (PEM), for servers that require one.");
    private readonly Option<string?> _key = File("--key", "Private key (PEM) of --cert.");

    private readonly Option<bool> _skipVerify = new("--insecure-skip-tls-verify")
    {
        Description = "Do not verify the servers' certificates. Use this only for tests.",
        DefaultValueFactory = _ => Variable("--insecure-skip-tls-verify") is "true" or "1",
    };

    private readonly Option<string?>? _keyspace;
    private readonly Option<string?> _user = new("--user")
    {
        Description = "User to authenticate as. The password comes from after the colon, from QUORATE_PASSWORD or from "
            + "a prompt. Default: QUORATE_USER.",
        HelpName = "name[:password]",
        DefaultValueFactory = _ => Variable("--user"),
    };

    private UserLogin? _known;

    /// <param name="hasKeyspace">False for verbs that are about no keyspace, or about all.</param>
    /// <param name="defaultKeyspace">The keyspace if none is named. Null: the one that the endpoints serve.</param>
    public EndpointsOption(bool hasKeyspace = true, string? defaultKeyspace = null)
        : base("--endpoints", "-e")
    {
        if (hasKeyspace)
        {
            _keyspace = new("--keyspace")
            {
                Description = "Keyspace to use. Default: QUORATE_KEYSPACE, or "
                    + $"{defaultKeyspace ?? "the keyspace that the endpoints serve"}.",
                HelpName = "name",
                DefaultValueFactory = _ => Variable("--keyspace") ?? defaultKeyspace,
            };
        }

        Description = "Comma-separated server addresses: URL, HOST:PORT, HOST or PORT. Default: QUORATE_ENDPOINTS, or "
            + "http://127.0.0.1:2379.";
        HelpName = "addresses";
        DefaultValueFactory = _ => FromVariable ?? "http://127.0.0.1:2379";
    }

    /// <summary>The value of QUORATE_ENDPOINTS, or null.</summary>
    public static string? FromVariable => Variable("--endpoints");

    /// <summary>The other options.</summary>
    public IEnumerable<Option> Companions => ((Option?[])[_keyspace, _user, _cacert, _cert, _key, _skipVerify]).OfType<Option>();

    /// <summary>The user to log in as; null if none was named. Asks on the terminal at most once.</summary>
    /// <exception cref="CliException">There is no name, or no password to be had.</exception>
    public UserLogin? User(ParseResult parsed) =>
        _known ??= parsed.GetValue(_user) is not { } text ? null : PasswordInput.UserOf("--user", text, Variable("--password"));

    /// <summary>All that a client needs besides addresses.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="keyspace">The keyspace to ask in place of the one that the command line names.</param>
    /// <exception cref="CliException">Something of it cannot be used.</exception>
    public EndpointAccess Access(ParseResult parsed, string? keyspace = null) =>
        new(Tls(parsed), keyspace ?? Keyspace(parsed), User(parsed)) { ConnectTimeout = ConnectTimeout(parsed) };

    /// <summary>The keyspace that was asked for; null if none was.</summary>
    /// <exception cref="CliException">It is no keyspace's name.</exception>
    public string? Keyspace(ParseResult parsed) => _keyspace is null ? null : KeyspaceName(parsed.GetValue(_keyspace));

    /// <summary>Checks the value of a <c>--keyspace</c>, and returns it.</summary>
    /// <exception cref="CliException">It is no keyspace's name.</exception>
    public static string? KeyspaceName(string? name) => name is null || KeyspaceRules.IsName(name)
        ? name
        : throw new CliException(
            ExitCode.Usage,
            $"--keyspace is '{name}'; a keyspace name has 1 to {KeyspaceRules.MaxNameLength} characters (a-z, 0-9, "
            + "'.', '-' and '_') and starts with a letter or digit.");

    /// <summary>True if the command line itself has <c>--keyspace</c>.</summary>
    public bool NamesKeyspace(ParseResult parsed) =>
        _keyspace is not null && parsed.GetResult(_keyspace) is { Implicit: false };

    /// <summary>True if anything of TLS was asked for.</summary>
    public bool HasTls(ParseResult parsed) =>
        parsed.GetValue(_cacert) is not null || parsed.GetValue(_cert) is not null || parsed.GetValue(_key) is not null || parsed.GetValue(_skipVerify);

    /// <summary>What was asked for; null if nothing was.</summary>
    /// <exception cref="CliException">A file cannot be used.</exception>
    public SslClientAuthenticationOptions? Tls(ParseResult parsed)
    {
        if (!HasTls(parsed)) { return null; }
        (string? cert, string? key) = (parsed.GetValue(_cert), parsed.GetValue(_key));
        if (cert is null != key is null)
        {
            throw new CliException(ExitCode.Usage, "--cert and --key must be given together.");
        }

        try
        {
            return ClientTls.Options(parsed.GetValue(_cacert), cert, key, parsed.GetValue(_skipVerify));
        }
        catch (TlsFileException e)
        {
            throw new CliException(ExitCode.Usage, e.Message, e);
        }
    }

    // A connection may take most of a --timeout that the user has typed. It ends first, so that the error can say that
    // nothing was sent. A client with several endpoints tries the next one meanwhile.
    private static TimeSpan? ConnectTimeout(ParseResult parsed) =>
        parsed.CommandResult.Command.Options.OfType<Option<double>>().FirstOrDefault(
            static one => one.Name == "--timeout") is { } timeout
        && parsed.GetResult(timeout) is { Implicit: false }
        && parsed.GetValue(timeout) is > 3 and <= 86_400 and var time
            ? TimeSpan.FromSeconds(time - 1)
            : null;

    private static Option<string?> File(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "path",
        DefaultValueFactory = _ => Variable(name),
    };

    private static string? Variable(string option) =>
        Environment.GetEnvironmentVariable("QUORATE_" + option[2..].ToUpperInvariant().Replace('-', '_')) is { Length: > 0 } value ? value : null;
}
