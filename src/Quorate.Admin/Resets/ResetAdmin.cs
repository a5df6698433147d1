using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>What a member that allows resets returns its cluster to.</summary>
/// <param name="Promised">The keyspaces that its settings create.</param>
/// <param name="Seed">Identifies its seed; 0 if a new cluster is empty.</param>
/// <param name="StartsLocked">True if its settings lock a new cluster.</param>
/// <param name="ApplySeed">Applies the seed. It returns the reason of a failure, or null.</param>
internal sealed record ResetTarget(
    ImmutableArray<SeededKeyspace> Promised, ulong Seed, bool StartsLocked,
    Func<CancellationToken, Task<string?>> ApplySeed);

/// <summary>Returns a test cluster to its seed. See Resets.md.</summary>
internal sealed class ResetAdmin(
    ServedKeyspace served, ClusterRecords records, KeyspaceAdmin keyspaces, UserSpreader spreader)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private static readonly RpcError NotForTests = new(
        GrpcStatus.FailedPrecondition,
        "this cluster was not started for tests, so nothing was reset; use 'quorate dev', or start all members with "
        + "--allow-reset");

    private readonly INodeClient _node = served.Node;
    private Task _last = Task.CompletedTask;
    private ResetTarget? _target;
    private volatile bool _isConfigured;

    /// <summary>Takes the server's settings. Until then, this member neither agrees to a reset nor objects.</summary>
    /// <param name="target">Null if the server refuses resets.</param>
    public void Configure(ResetTarget? target)
    {
        _target = target;
        _isConfigured = true;
    }

    public async ValueTask<RpcResult> Run(RpcCall call)
    {
        if (call.IsFromPage) { return new RpcError(GrpcStatus.PermissionDenied, "a web page cannot reset a cluster"); }
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (_target is not { } target) { return NotForTests; }
        if (_node.NotReadyReason is { } starting) { return new RpcError(GrpcStatus.Unavailable, starting); }
        if (_node.Level < FeatureLevel.Resets)
        {
            return RpcErrors.NotEverywhere("resets", FeatureLevel.Resets, _node.MemberLevels);
        }

        // Resets take turns, because one would delete what another's seed is filling.
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Interlocked.Exchange(ref _last, turn.Task).ConfigureAwait(false);
        try
        {
            return await ResetAsync(target, call.Stop).ConfigureAwait(false) is { } error
                ? error
                : RpcResult.Of(new ClusterResetResponse());
        }
        catch (OperationCanceledException)
        {
            return new RpcError(
                GrpcStatus.DeadlineExceeded, "the reset is incomplete; repeat it when all shards have a quorum");
        }
        finally
        {
            turn.SetResult();
        }
    }

    /// <summary>Makes the present definitions the baseline of each shard that has none for this seed.</summary>
    public async Task RecordFirstBaselineAsync(CancellationToken stop)
    {
        if (_target is not { Seed: not 0 } || _node.Level < FeatureLevel.Resets) { return; }
        if (await HasConsentAsync(stop).ConfigureAwait(false))
        {
            await RecordBaselineAsync(stop).ConfigureAwait(false);
        }
    }

    private async Task RecordBaselineAsync(CancellationToken stop)
    {
        if (_target is not { Seed: not 0 and var seed }) { return; }
        await CatchUpAsync(stop).ConfigureAwait(false);
        var record = new ResetCommand(Id: 0, seed);
        byte[] note = SeededKeyspace.Encode(SeededKeyspace.Of(_node.Keyspaces));
        Task first = SendAsync(ShardId.First, record with { Note = note }, stop);
        await Task.WhenAll(first, SendAllAsync(static _ => true, record, stop)).ConfigureAwait(false);
    }

    public ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        !_isConfigured ? new(new ShardAnswer(RequestOutcome.NoShard, default))
            : _target is null ? new(new ShardAnswer(RequestOutcome.Done, default))
            : ResetCalls.AnswerAsync(_node, shard, question, stop);

    private static RpcCall AsMember(CancellationToken stop) => new(RequireLeader: false, stop) { IsMember = true };

    private async Task<RpcError?> ResetAsync(ResetTarget target, CancellationToken gone)
    {
        using CancellationTokenSource limit = _node.Time.CreateTimeout(Limit, gone);
        CancellationToken stop = limit.Token;
        if (!await HasConsentAsync(stop).ConfigureAwait(false)) { return NotForTests; }
        var reset = new ResetCommand(served.Member.Scheduler.NextRandom() | 1, target.Seed);
        ResetCommand first = reset with { NeedsBaseline = target.StartsLocked };
        if (await SendAsync(ShardId.First, first, stop).ConfigureAwait(false) is not { } note)
        {
            return new(
                GrpcStatus.FailedPrecondition,
                "a reset would unlock this cluster, because it was created without --allow-reset or with another seed; "
                + "start it with an empty data directory");
        }

        SeededKeyspace[] kept = [.. SeededKeyspace.Decode(note), .. target.Promised, SeededKeyspace.Default];
        if ((await RestoreKeyspacesAsync(kept, target, AsMember(stop)).ConfigureAwait(false)
            ?? await spreader.SpreadAsync(stop).ConfigureAwait(false)) is { } error)
        {
            return error;
        }

        // Queues and topics come last, and then refuse the events that were on their way to them.
        byte[] fences = await SendAllAsync(one => !TakesEvents(one), reset, stop).ConfigureAwait(false);
        await SendAllAsync(TakesEvents, reset with { Fences = [.. fences] }, stop).ConfigureAwait(false);
        if (await target.ApplySeed(gone).ConfigureAwait(false) is { } problem)
        {
            return new(GrpcStatus.FailedPrecondition, $"the cluster was emptied, but the seed failed: {problem}");
        }

        await RecordBaselineAsync(gone).ConfigureAwait(false);
        await ResetCalls.CatchUpAllAsync(_node, gone).ConfigureAwait(false);
        return null;

        bool TakesEvents(Keyspace one) => served.Member.Kinds.Find(one.Machine) is { Sinks.IsEmpty: false };
    }

    private async Task<RpcError?> RestoreKeyspacesAsync(SeededKeyspace[] kept, ResetTarget target, RpcCall call)
    {
        // Sites would refill each other, so the seed creates such a keyspace again.
        RpcResult[] deletions = await Task.WhenAll(_node.Keyspaces.All.Concat(_node.Keyspaces.Restoring)
            .Where(one => one.DataRole.IsRedundant || one.IsRestoring || WantedAs(one.Name)?.Machine != one.Machine)
            .Select(one => records.Propose(new KvCommand.KeyspaceDelete(one.Name), call).AsTask()))
            .ConfigureAwait(false);
        List<RpcResult> results = [.. deletions];
        await CatchUpAsync(call.Stop).ConfigureAwait(false);
        foreach (SeededKeyspace lost in target.Promised.Where(one => _node.Keyspaces.Find(one.Name) is null))
        {
            var create = new KvCommand.KeyspaceCreate(lost.Name, QuotaBytes: 0) { Machine = lost.Machine };
            results.Add(await records.Propose(create, call).ConfigureAwait(false));
            await CatchUpAsync(call.Stop).ConfigureAwait(false);
        }

        foreach (SeededKeyspace found in SeededKeyspace.Of(_node.Keyspaces))
        {
            if (WantedAs(found.Name) is not { } wanted) { continue; }
            if (wanted.QuotaBytes != found.QuotaBytes)
            {
                var update = new KvCommand.KeyspaceUpdate(found.Name, wanted.QuotaBytes);
                results.Add(await records.Propose(update, call).ConfigureAwait(false));
            }

            if (wanted.Limits != found.Limits)
            {
                KvCommand limits = LimitAdmin.CommandOf(found.Name, LimitAdmin.MessageOf(wanted.Limits));
                results.Add(await records.Propose(limits, call).ConfigureAwait(false));
            }

            if (wanted.HasChangeTopic != found.HasChangeTopic)
            {
                var changes = new KeyspaceChangesRequest { Name = found.Name, On = wanted.HasChangeTopic };
                results.Add(await keyspaces.SetChanges(changes, call).ConfigureAwait(false));
            }
        }

        return results.Select(static result => result.Error)
            .FirstOrDefault(static error => error is not null && error != RpcErrors.KeyspaceNotFound);

        SeededKeyspace? WantedAs(string name) => Array.Find(kept, one => one.Name == name);
    }

    // Returns the joined replies. A split may add a shard meanwhile.
    private async Task<byte[]> SendAllAsync(Func<Keyspace, bool> which, ResetCommand command, CancellationToken stop)
    {
        (HashSet<ShardId> sent, List<byte[]?> replies) = ([], []);
        while (true)
        {
            Keyspace[] chosen = [.. _node.Keyspaces.All.Where(which)];
            ShardId[] shards = [.. chosen.SelectMany(static one => one.AfterSplit().Shards).Where(sent.Add)];
            if (shards.Length == 0) { return [.. replies.SelectMany(static reply => reply!)]; }
            replies.AddRange(
                await Task.WhenAll(shards.Select(shard => SendAsync(shard, command, stop))).ConfigureAwait(false));
        }
    }

    // Repeats the command until the shard has applied it or is gone, and returns what follows the status.
    private async Task<byte[]?> SendAsync(ShardId shard, ResetCommand command, CancellationToken stop)
    {
        while (!_node.Keyspaces.IsDeleted(shard))
        {
            command = command with { LockId = _node.Keyspaces.LockVersion };
            ReadOnlyMemory<byte> reply =
                await ResetCalls.ProposeAsync(_node, shard, command, stop).ConfigureAwait(false);
            if (reply.Span is [(byte)ResetStatus.Done, .. var rest]) { return rest.ToArray(); }
            if (reply.Span is [(byte)ResetStatus.NoBaseline]) { return null; }
            if (reply.Span is [(byte)ResetStatus.Unlocked]) { await spreader.SpreadAsync(stop).ConfigureAwait(false); }
            await Task.Delay(Pause, _node.Time, stop).ConfigureAwait(false);
        }

        return [];
    }

    private async Task<bool> HasConsentAsync(CancellationToken stop)
    {
        await CatchUpAsync(stop).ConfigureAwait(false);
        while (true)
        {
            if (await ResetCalls.HasConsentAsync(_node, stop).ConfigureAwait(false) is { } answer) { return answer; }
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, stop).ConfigureAwait(false);
        }
    }

    private async Task CatchUpAsync(CancellationToken stop)
    {
        while (await records.CatchUp(AsMember(stop)).ConfigureAwait(false) is not null)
        {
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, stop).ConfigureAwait(false);
        }
    }
}
