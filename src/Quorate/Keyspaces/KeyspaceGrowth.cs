using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Keyspaces;

/// <summary>Gives a keyspace more shards, and shows the progress: <c>keyspace update --shards</c>.</summary>
/// <param name="client">The cluster.</param>
/// <param name="name">The keyspace.</param>
/// <param name="wait">The time for each call.</param>
internal sealed class KeyspaceGrowth(RpcClient client, string name, TimeSpan wait)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(45);

    private int _wanted;

    /// <summary>Describes how far a keyspace has grown; empty if it is not growing.</summary>
    public static string Progress(KeyspaceInfo keyspace) => keyspace.WantedShards == 0 ? ""
        : $"{Math.Max(1, keyspace.Groups)} of {keyspace.WantedShards} shards"
            + (keyspace.Groups == 0 ? $", {keyspace.ConvertedPercent}% converted" : "")
            + (keyspace.GrowthObstacle is "" ? "" : $", waiting: {TerminalText.Clean(keyspace.GrowthObstacle)}");

    /// <summary>Asks for a number of shards.</summary>
    /// <param name="shards">The number; null chooses it.</param>
    /// <param name="endsChanges">True to delete the keyspace's change topic, if nothing else is in the way.</param>
    /// <param name="progress">Gets what a conversion changes, before it begins.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<KeyspaceResponse> BeginAsync(
        int? shards, bool endsChanges, TextWriter progress, CancellationToken stop)
    {
        KeyspaceInfo? before = await FindAsync(stop);
        _wanted = shards ?? Math.Max(await GroupCount.ChooseAsync(client, wait, stop), before?.Parts.Count ?? 0);
        if (before is { Groups: 0 } && _wanted > 1
            && DoorTable.Kinds.Catalog.Find(before.Kind)?.ShardingNote is { } note)
        {
            progress.WriteLine($"Note: {note}");
        }

        try
        {
            return await AskAsync();
        }
        catch (CliException e) when (endsChanges && e.InnerException?.Message == RpcErrors.GrowthWithChanges.Message)
        {
            await VerbCalls.CallAsync(
                client, Rpcs.KeyspaceChanges, new() { Name = name, On = false }, wait, isWrite: true, stop);
            return await AskAsync();
        }

        Task<KeyspaceResponse> AskAsync() => VerbCalls.CallAsync(
            client, Rpcs.KeyspaceGrow, new() { Name = name, Shards = _wanted }, wait, isWrite: true, stop);
    }

    /// <summary>Waits until the keyspace has those shards.</summary>
    /// <exception cref="CliException">The growth or the waiting has ended early.</exception>
    public async Task WaitAsync(TimeSpan limit, TextWriter progress, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        (long answeredAt, long printedAt, string printed) = (start, start, "");
        while (true)
        {
            string state;
            try
            {
                KeyspaceInfo? keyspace = await FindAsync(CancellationToken.None);
                if (keyspace is { WantedShards: 0 } && Math.Max(1, keyspace.Groups) >= _wanted) { return; }
                if (keyspace is not { WantedShards: > 0 }) { break; }
                (state, answeredAt) = (Progress(keyspace), Stopwatch.GetTimestamp());
            }
            catch (CliException e)
            {
                state = $"the cluster does not answer: {e.Message}";
            }

            if (state != printed && Stopwatch.GetElapsedTime(printedAt) > ProgressInterval)
            {
                progress.WriteLine($"keyspace {name}: {state}");
                (printed, printedAt) = (state, Stopwatch.GetTimestamp());
            }

            await Task.Delay(Poll, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested || Stopwatch.GetElapsedTime(start) > limit
                || Stopwatch.GetElapsedTime(answeredAt) > MaxSilence)
            {
                throw new CliException(
                    ExitCode.Unhealthy,
                    $"Keyspace {name} is still growing ({state}). The cluster continues by itself, and 'quorate "
                    + "keyspace list' shows the progress.");
            }
        }

        throw new CliException(
            ExitCode.Precondition,
            $"Keyspace {name} did not get {_wanted} shards. It is a cache, which cannot be split, or the cluster has "
            + "too many shards, or another command has changed or deleted the keyspace.");
    }

    private async Task<KeyspaceInfo?> FindAsync(CancellationToken stop) =>
        (await VerbCalls.CallAsync(client, Rpcs.KeyspaceList, new() { Name = name }, wait, isWrite: false, stop))
            .Keyspaces.FirstOrDefault(one => one.Name == name);
}
