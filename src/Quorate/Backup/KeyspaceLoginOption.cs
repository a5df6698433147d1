using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>--keyspace-user KEYSPACE=USER[:PASSWORD]</c>, for keyspaces that do not accept <c>--user</c>.</summary>
internal sealed class KeyspaceLoginOption : Option<string[]>
{
    /// <summary>Creates the option.</summary>
    public KeyspaceLoginOption()
        : base("--keyspace-user")
    {
        Description = "With --all, the login for a keyspace that has its own users. Repeat the flag for each such "
            + "keyspace. Default: --user.";
        HelpName = "keyspace=name[:password]";
    }

    /// <summary>The keyspaces that have a login.</summary>
    public IEnumerable<string> Keyspaces(ParseResult parsed) =>
        (parsed.GetValue(this) ?? []).Select(static text => text.Split('=')[0]);

    /// <summary>Returns a function that gives the access to a keyspace.</summary>
    /// <exception cref="CliException">A value is malformed.</exception>
    public Func<string, EndpointAccess> Access(ParseResult parsed, EndpointsOption endpoints)
    {
        EndpointAccess common = endpoints.Access(parsed, KeyspaceRules.DefaultName);
        Dictionary<string, UserLogin> logins = [];
        foreach (string text in parsed.GetValue(this) ?? [])
        {
            if (text.Split('=', 2) is not [var keyspace, var login] || !KeyspaceRules.IsName(keyspace))
            {
                // The value is not repeated, because it may contain a password.
                throw new CliException(ExitCode.Usage, $"{Name} must be KEYSPACE=USER or KEYSPACE=USER:PASSWORD.");
            }

            if (!logins.TryAdd(keyspace, PasswordInput.UserOf(Name, login, null)))
            {
                throw new CliException(ExitCode.Usage, $"{Name} names keyspace {keyspace} twice.");
            }
        }

        return keyspace =>
            common with { Keyspace = keyspace, User = logins.GetValueOrDefault(keyspace) ?? common.User };
    }
}
