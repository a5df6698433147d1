using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Opens connections in the machine, and keeps this member's lease while it has any. Thread-safe.</summary>
/// <remarks>A lease ends with its last connection, so an old one and a new one can overlap briefly.</remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class Leases(QueueKeyspace keyspace) : IDisposable
{
    /// <summary>Why connections close when the server stops, in RabbitMQ's words.</summary>
    public const string Shutdown = "broker forced connection closure with reason 'shutdown'";

    private readonly Lock _gate = new();
    private readonly List<MemberLease> _leases = [];
    private ulong _token = keyspace.Scheduler.NextRandom();

    /// <summary>The length of a lease. It outlasts the interval of renewals and two elections.</summary>
    public int Milliseconds { get; } =
        Math.Max(QueueLimits.LeaseMilliseconds, 5000 + (5 * keyspace.Node.ElectionMilliseconds));

    /// <summary>True if all members know the operations of a rule of <see cref="FeatureLevel"/>.</summary>
    public bool Has(int rule) => keyspace.Node.Level >= rule;

    /// <summary>Opens a connection, or takes over one that is moving. Returns null if that may succeed later.</summary>
    /// <exception cref="ProtocolException">The machine has refused the client.</exception>
    public async ValueTask<(MemberLease Lease, long Id)?> TryOpenAsync(
        Client client, string description, MovingSession? moving)
    {
        if (keyspace.Find() is not { } shard) { return null; }
        (ulong token, long begun) = (Volatile.Read(ref _token), keyspace.Scheduler.ForConnections.CoarseMilliseconds);
        BatchWriter batch =
            moving is null ? new(client.VirtualHost, client.Caller) : new(QueueQueries.DefaultHost, KvCaller.Member);

        // A restored shard may have a lease of this run. Renewing it would keep its closed connections for ever.
        (ulong member, ulong run) = (keyspace.Node.Node.Value, token ^ shard.Value);
        if (moving is null)
        {
            batch.OpenConnection(member, run, description, Has(FeatureLevel.SuspendedLeases) ? Milliseconds : null);
        }
        else if (moving.Shard == shard) { batch.MoveConnection(member, run, moving.Id, moving.Lease, Milliseconds); }
        else { throw EndedOnItsWay(); }
        ProposeResult result = await keyspace.ShardClient.ProposeHereAsync(shard, batch.Finish()).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return null; }
        (long id, long leaseId) = IdsOf(result.Reply.Span, client);
        lock (_gate)
        {
            if (token != _token)
            {
                moving?.Lease = leaseId;
                return null;
            }

            if (_leases.Find(one => one.Shard == shard && one.Id == leaseId) is not { } lease)
            {
                _leases.Add(lease = new(this, keyspace, shard, leaseId, begun));
            }

            lease.Add(id, client.Mailbox);
            return (lease, id);
        }
    }

    /// <summary>Forgets a connection that has ended. The lease is not renewed after its last one.</summary>
    public void Leave(MemberLease lease, long connection)
    {
        lock (_gate)
        {
            if (lease.Remove(connection) == 0) { _leases.Remove(lease); }
        }
    }

    /// <summary>Closes the connections of a lease that may still exist in the machine.</summary>
    /// <remarks>Later connections get a new token, which ends that lease and cannot renew it.</remarks>
    public void GiveUp(MemberLease lease, string reason)
    {
        lock (_gate)
        {
            if (!_leases.Remove(lease)) { return; }
            Volatile.Write(ref _token, keyspace.Scheduler.NextRandom());
        }

        lease.End(reason);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        MemberLease[] all;
        lock (_gate) { all = [.. _leases]; }
        foreach (MemberLease lease in all) { GiveUp(lease, Shutdown); }
    }

    private static ProtocolException EndedOnItsWay() => new(
        ErrorCode.ConnectionForced, "the connection has ended while its keyspace moved between members; connect again");

    private static (long Connection, long Lease) IdsOf(ReadOnlySpan<byte> bytes, Client client)
    {
        var reply = new BatchReply(bytes);
        if (reply.Status is BatchStatus.Denied or BatchStatus.Unauthenticated)
        {
            AuditedSteps.Record(client, new(Method.ConnectionOpen, null), AuditOutcome.Denied, ErrorCode.NotAllowed);
        }

        return reply.Status switch
        {
            BatchStatus.Done when reply.Next().Numbers is [long connection, long lease] => (connection, lease),
            BatchStatus.Done => throw EndedOnItsWay(),
            BatchStatus.NoVirtualHost => throw new ProtocolException(
                ErrorCode.NotAllowed, $"vhost {client.VirtualHost} not found"),
            BatchStatus.Denied or BatchStatus.Unauthenticated => throw new ProtocolException(
                ErrorCode.NotAllowed, $"access to vhost '{client.VirtualHost}' refused for user '{client.User}'"),
            _ => throw Invariant.Unreachable(reply.Status),
        };
    }
}
