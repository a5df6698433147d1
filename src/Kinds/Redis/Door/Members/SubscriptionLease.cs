using System.Text;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// This member's rows in the <see cref="SubscriberTable"/> of one shard. One command is in flight at a time, and the
/// next one carries all changes that were made meanwhile. Any thread.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="shard">The shard.</param>
/// <param name="renewalSeconds">How often the lease is renewed.</param>
internal sealed class SubscriptionLease(RedisKeyspace keyspace, ShardId shard, int renewalSeconds)
{
    private const int GraceSeconds = 4;

    private readonly Lock _gate = new();
    private readonly HashSet<(ChannelKind Kind, string Name)> _changed = [];
    private ulong _sequence = keyspace.Scheduler.NextRandom() >> 1; // Distinct from that of an earlier process.
    private bool _isRegistered; // If not, the next command replaces all rows of this member.
    private bool _isRenewalDue;
    private int _seconds;
    private ReadOnlyMemory<byte> _unconfirmed; // A command that has to be sent again, unchanged.
    private SharedWork? _sending;
    private bool _hasAllNames;

    /// <summary>The shard.</summary>
    public ShardId Shard => shard;

    private bool NeedsAllNames =>
        keyspace.Sharded?.Shard == shard || keyspace.Subscriptions.KeepsCopies || !keyspace.Messages.IsOn;

    /// <summary>Notes that the number of subscribers of a name has changed.</summary>
    public void NoteChange(ChannelKind kind, string name)
    {
        if (!Needs(kind, name)) { return; }
        lock (_gate) { _changed.Add((kind, name)); }
    }

    /// <summary>Renews the lease when that is due, and retries what has failed. To be called once a second.</summary>
    public void Renew()
    {
        lock (_gate) { _isRenewalDue |= ++_seconds % renewalSeconds == 0 && keyspace.Channels.HasAny; }
        _ = RegisterAsync();
    }

    /// <summary>Registers all changes so far. Returns false if the shard could not be reached.</summary>
    public Task<bool> RegisterAsync()
    {
        lock (_gate) { _sending ??= new(keyspace, "redis-subscriptions", SendChangesAsync); }
        return _sending.RunAsync();
    }

    private bool Needs(ChannelKind kind, string name) => keyspace.Sharded is not { } sharded || NeedsAllNames
        || (kind == ChannelKind.Sharded && sharded.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(name))) == shard);

    private async Task<bool> SendChangesAsync()
    {
        for (bool isLast = false; !isLast;)
        {
            if (_unconfirmed.IsEmpty && !TryPrepare(out isLast)) { break; }

            // A member that has lost its replica must still withdraw the subscribers that have moved on.
            ShardClient client = keyspace.IsElsewhere
                ? ShardClient.ForAnyMember(keyspace.Node, RedisServer.DoorName)
                : keyspace.ShardClient;
            ProposeResult result = await client.ProposeAsync(shard, _unconfirmed).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done) { return false; }
            _unconfirmed = default;
            if (result.Reply.Span is [1]) { continue; }

            // The lease has expired. Any other reply means that the leader does not use this feature level yet.
            (_isRegistered, isLast) = (false, false);
            if (result.Reply.Span is not [0]) { return false; }
        }

        return true;
    }

    private bool TryPrepare(out bool isLast)
    {
        lock (_gate)
        {
            isLast = true;
            if (_hasAllNames != NeedsAllNames) { (_hasAllNames, _isRegistered) = (!_hasAllNames, false); }
            if (!_isRegistered)
            {
                // All names are sent, and only those that still have subscribers.
                _changed.Clear();
                foreach (ChannelKind kind in Enum.GetValues<ChannelKind>())
                {
                    if (kind != ChannelKind.Sharded && !Needs(kind, "")) { continue; }
                    _changed.UnionWith(
                        keyspace.Channels.Names(kind).Where(name => Needs(kind, name)).Select(name => (kind, name)));
                }
            }

            if (_changed.Count == 0 && !(_isRenewalDue && _isRegistered)) { return false; }
            var command = new ByteWriter();
            var lease = TimeSpan.FromSeconds(renewalSeconds + GraceSeconds);
            SubscriberTable.WriteCommand(command, keyspace.Node.Node, ++_sequence, replaces: !_isRegistered, lease);
            int header = command.Length;
            foreach ((ChannelKind kind, string name) in _changed)
            {
                bool isFull = command.Length + name.Length > SubscriberTable.FullCommandBytes;
                if (isFull && command.Length > header) { break; }
                SubscriberTable.WriteChange(command, kind, name, keyspace.Channels.CountSubscribers(kind, name));
                _changed.Remove((kind, name));
            }

            (_unconfirmed, _isRegistered, _isRenewalDue) = (command.WrittenMemory, true, false);
            isLast = _changed.Count == 0;
            return true;
        }
    }
}
