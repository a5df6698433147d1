using System.Net;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>
/// A client without a connection, for one request to <c>/v1/messages</c>. It calls the door's handlers as the request's
/// user, so ACLs, limits and shards apply as for any consumer.
/// </summary>
internal sealed class SessionClient : KafkaClient, IDisposable
{
    private readonly KafkaKeyspace _keyspace;
    private readonly KafkaSession _session;
    private bool _groupHasSessionTimeout;

    /// <summary>Creates an anonymous client.</summary>
    public SessionClient(KafkaKeyspace keyspace, MessageCall call)
    {
        (_keyspace, Call) = (keyspace, call);
        IPEndPoint? remote = IPAddress.TryParse(call.Sender.ClientHost, out IPAddress? host) ? new(host, 0) : null;
        _session = new(keyspace, KafkaKind.Machine.Name, remote, call.Stop) { ClientId = Listings.CommandLineClientId };
    }

    /// <summary>The keyspace, as far as the user may use it.</summary>
    public KafkaKeyspace Keyspace => _session.Keyspace;

    /// <summary>The request.</summary>
    public MessageCall Call { get; }

    /// <summary>The error for a keyspace that cannot be read now.</summary>
    public static MessageException NoLeader() => MessageException.Unavailable("The keyspace has no leader.");

    /// <summary>Sets the session timeout of its heartbeats, unless an operator has set one for the group.</summary>
    /// <param name="milliseconds">The timeout, or null for the default.</param>
    public void SetSessionTimeout(int? milliseconds) => _session.ConsumerSessionTimeout =
        milliseconds is null || Call.Sender.Level >= FeatureLevel.CustomSessionTimeouts
            ? (_groupHasSessionTimeout ? null : milliseconds)
            : throw new MessageException(400, "not-supported", "The field \"sessionMs\" needs all members upgraded.");

    /// <summary>Becomes the request's user, and checks that the user may consume a topic in a group.</summary>
    public async Task LogInAsync(string group, string topic)
    {
        using IReadView view =
            await _keyspace.ReadAsync(ReadLevel.Linearizable, Call.Stop).ConfigureAwait(false) ?? throw NoLeader();
        if (AccessState.Read(view) is { IsOn: true } state)
        {
            if (Call.Sender.Caller is not { User.Length: > 0 } known) { throw MessageException.NoLogin(); }
            long password = known.IsCertified
                ? StreamCaller.Certificate
                : new KvAccessCache().Find(view, state.Users, known.User, isCertified: false)?.PasswordRevision ?? 0;
            _session.Caller = new(known.User, password, _session.Host);
        }

        string? forbidden = !Keyspace.Allows(view, AclOperation.Read, AclResource.Topic, topic) ? $"topic '{topic}'"
            : !Keyspace.Allows(view, AclOperation.Read, AclResource.Group, group) ? $"group {PartRequest.Quote(group)}"
            : null;
        if (forbidden is not null)
        {
            throw MessageException.Denied($"The user lacks the permission Read on the {forbidden}.");
        }

        if (StreamQueries.TopicIdOf(view, topic) == 0)
        {
            throw new MessageException(404, "topic-not-found", $"The topic '{topic}' does not exist. Create it first.");
        }

        _keyspace.Connected()?.NotePoll(_keyspace.Name, topic);
        string setting = BrokerSettings.ConsumerSession[GroupSettings.BrokerPrefix.Length..];
        _groupHasSessionTimeout =
            GroupSettings.Read(view, group).ContainsKey(setting) || GroupSettings.Inherited(view).ContainsKey(setting);
    }

    /// <inheritdoc/>
    public override async Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default)
    {
        KafkaApi api = KafkaApi.Find(key)!;
        var request = new WireWriter { IsFlexible = version >= api.Flexible };
        write(request);
        var written = new WireReader(request.Bytes.WrittenMemory) { IsFlexible = request.IsFlexible };
        var call = new KafkaCall(_session, api, version, correlation: 0, written);
        await KafkaCalls.ServeAsync(call).ConfigureAwait(false);

        // The memory passes from the session to the request, which must not wait for it while it holds the other.
        if (!Call.Memory.TryOverdraw(Call.Memory.Bytes + call.Answer.Bytes.Length))
        {
            throw MessageException.Unavailable("The member is short of memory.");
        }

        var response = new WireReader(call.Answer.Bytes.ToArray()) { IsFlexible = request.IsFlexible };
        _session.GiveBack(call.Answer);
        response.Int32(); // The length.
        response.Int32(); // The correlation id.
        response.Tags();
        return read(response);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _keyspace.Connected()?.Forget(_session);
        _session.Throttle.End();
        _session.Memory.Dispose();
    }
}
