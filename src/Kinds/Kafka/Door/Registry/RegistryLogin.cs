using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Audit;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Registry;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Identifies the sender of each request of a connection, by HTTP Basic or by its certificate.</summary>
internal sealed class RegistryLogin(HttpSession session, KafkaKeyspace keyspace)
{
    private (ShardId Shard, string? Header) _checked;

    /// <summary>The sender of the current request.</summary>
    public StreamCaller Caller { get; private set; } = StreamCaller.Nobody;

    private string Host => session.RemoteAddress.ToString();

    /// <summary>Opens a linearizable view of the first shard, in which the request's credentials are valid.</summary>
    public async ValueTask<(ShardId Shard, IReadView View)> OpenAsync(HttpRequest head)
    {
        string? header = head.Header("authorization");
        for (bool hasCompared = false; ; hasCompared = true)
        {
            ShardId shard = FindShard();
            if (_checked != (shard, header))
            {
                _checked = (shard, header);
                Caller = header is null && session.Connection.Features.Get<CertificateUser>() is { } certified
                    ? new(certified.Name, StreamCaller.Certificate, Host)
                    : StreamCaller.Nobody;
            }

            ReadResult read = await keyspace.ShardClient
                .OpenAsync(shard, ReadLevel.Linearizable, stop: session.Transport.Gone).ConfigureAwait(false);
            IReadView view = read.View ?? throw RegistryException.Unavailable();
            (string Name, string Password) login;
            LoginCandidates users;
            bool isKnown = false;
            try
            {
                // Unlike the name in a certificate, this one must not fall back to one of the keyspace's own users.
                if (VouchedConnection.UserOf(session.Connection) is { } vouched)
                {
                    Caller = ClusterUsers.FindQualified(view, vouched) is { } found
                        ? new(vouched, found.PasswordRevision, Host)
                        : StreamCaller.Nobody;
                }

                isKnown = keyspace.Access.Knows(shard, view, Caller);
                if (isKnown) { return (shard, view); }
                bool isBasic = header?.StartsWith(KeyAuthenticator.Basic, StringComparison.OrdinalIgnoreCase) == true;
                login = (isBasic && !hasCompared ? KeyAuthenticator.LoginOf(header!) : null)
                    ?? throw RegistryException.NotLoggedIn();
                users = AuthQueries.Candidates(view, login.Name, keyspace.Node.AgreedTime.ToUnixTimeMilliseconds());
            }
            finally
            {
                if (!isKnown) { view.Dispose(); }
            }

            Caller = await CompareAsync(users, login.Name, login.Password).ConfigureAwait(false);
        }
    }

    private ShardId FindShard() => keyspace.Node.Level < FeatureLevel.SchemaRegistry
        ? throw new RegistryException(
            RegistryError.Unavailable, "Not all members have confirmed that they support the schema registry.")
        : keyspace.Find() ?? throw new RegistryException(
            RegistryError.Unavailable, $"The Kafka keyspace '{keyspace.Name}' does not exist, or is being restored.");

    private async ValueTask<StreamCaller> CompareAsync(LoginCandidates users, string name, string password)
    {
        (long begun, string door) = (keyspace.Node.Time.Milliseconds, KafkaKind.Machine.Name);
        KvUser? user = await keyspace.Audit.WatchLoginAsync(
            keyspace.Passwords.Recognize(users, new(keyspace.Name, name, password), cost: 0, session.Transport.Gone),
            door, keyspace.Name, name, Host).ConfigureAwait(false);
        AuditOutcome outcome = user is null ? AuditOutcome.Denied : AuditOutcome.Ok;
        keyspace.Audit.Write(new(AuditEvent.Login, door, keyspace.Name, ClusterUser.Shown(name), Host, outcome)
        {
            Reason = user is null ? nameof(RegistryError.Unauthorized) : null,
        });
        if (user is not null) { return new(user.Name, user.PasswordRevision, Host); }
        await SaslLogin.DelayFailureAsync(keyspace, begun, session.Transport.Gone).ConfigureAwait(false);
        throw new RegistryException(RegistryError.Unauthorized, "Wrong user name or password.");
    }
}
