using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Replication;

namespace Quorate.Kafka.Door;

/// <summary>
/// Tells a keyspace's group where this node serves it, as soon as there is one, and again whenever that is another. A node may have several ports for a keyspace, one for each
/// network: they are told apart by their names (<see cref="DoorPort.NameAmong"/>).
/// </summary>
internal static class BrokerPlaces
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Keeps it told until it is cancelled.</summary>
    public static async Task KeepAsync(KafkaKeyspace keyspace, ImmutableSortedDictionary<string, BrokerPlace> places, CancellationToken stops)
    {
        ShardId told = default;
        using var timer = new PeriodicTimer(Pause);
        try
        {
            do
            {
                ShardId? shard = keyspace.Node.Keyspaces.Find(keyspace.Name) is null ? null : keyspace.Find();
                if (shard is { } there && there != told && await TryTellAsync(keyspace, places, stops).ConfigureAwait(false)) { told = there; }
            }
            while (await timer.WaitForNextTickAsync(stops).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            // The server stops.
        }
    }

    private static async Task<bool> TryTellAsync(KafkaKeyspace keyspace, ImmutableSortedDictionary<string, BrokerPlace> places, CancellationToken stops)
    {
        using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, stops).ConfigureAwait(false))
        {
            if (view is null) { return false; }
            if (StreamQueries.Brokers(view).FirstOrDefault(broker => broker.Node == keyspace.Node.Node) is { } known && known.Places.SequenceEqual(places)) { return true; }
        }

        var command = new ByteWriter();
        TellPlace.Write(command, keyspace.Node.Node, places);
        return (await keyspace.ProposeAsync(command.WrittenMemory, stops).ConfigureAwait(false)).Error == StreamError.None;
    }
}
