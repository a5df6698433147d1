using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Rpc.Routing;
using Quorate.Rpc.Transactions;

namespace Quorate.Simulation;

/// <summary>
/// The production <see cref="ShardRouting"/> of a simulated door. Commands of two-phase commit first pass the faults
/// that lose, delay and repeat them.
/// </summary>
internal sealed class SimShardCalls(
    SimCluster cluster, SimNode node, SimDoorNode door, IReadOnlyList<SimDoorServer> doors, Prng random) : IShardCalls
{
    private readonly ShardRouting _routing = new(new SimShardTransport(cluster, node, door, doors, random), door);

    /// <inheritdoc/>
    public async ValueTask<ProposeResult?> CallShardAsync(ShardRequest request, CancellationToken cancellationToken = default)
    {
        // Whole transactions must fit between the reads of two shards.
        if (request is { Door: TransactionDoor.DoorName, Body.Span: [ShardReader.ReadQuestion, ..] }
            && random.Chance(1, 2))
        {
            TimeSpan delay = TimeSpan.FromMilliseconds(random.Between(1, 500));
            await door.DelayAsync(delay, CancellationToken.None).ConfigureAwait(false);
        }

        if (request is not { Door: TransactionDoor.DoorName, Body.Span: [ShardClient.Propose, ..] })
        {
            return await _routing.CallShardAsync(request, cancellationToken).ConfigureAwait(false);
        }

        ReadOnlyMemory<byte> command = request.Body[1..];
        return await cluster.Transactions!.CarryAsync(door, request.Shard, command, SendAsync).ConfigureAwait(false);

        async ValueTask<ProposeResult> SendAsync() =>
            await _routing.CallShardAsync(request, cancellationToken).ConfigureAwait(false)
            ?? await door.ProposeAsync(request.Shard, command, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<ProposeResult> CallMemberAsync(NodeId member, ShardRequest request, CancellationToken stop) =>
        _routing.CallMemberAsync(member, request, stop);
}
