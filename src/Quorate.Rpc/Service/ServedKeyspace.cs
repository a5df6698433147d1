using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Limits;
using Quorate.Doors.Transactions;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>
/// What the handlers of all RPCs need of the keyspace that a call addresses:
/// reads and proposals on behalf of a caller, and the headers of responses. The keyspace is of any kind. Any thread.
/// </summary>
internal sealed class ServedKeyspace
{
    private readonly AuthGate _auth;
    private readonly Action<string, Exception> _reportBug;
    private readonly long _serverQuota;
    private long _pendingProposals;
    private long _failedProposals;

    /// <param name="options">What to serve.</param>
    /// <param name="reportBug">Takes the RPC and the exception of a failure that must not happen.</param>
    public ServedKeyspace(RpcServiceOptions options, Action<string, Exception> reportBug)
    {
        Member = options;
        (Name, Urls) = (options.Keyspace, options.KeyspaceUrls);
        Node = options.Node;
        Shard = options.Shard;
        Machine = options.Node.Keyspaces.Find(options.Shard)?.Machine ?? Catalog.KeyValue.Id;
        Access = new KeyspaceAccess(options, Machine, exception => Failed("renewal of a token", exception));
        _auth = Access.Gate;
        _reportBug = reportBug;
        _serverQuota = options.QuotaBytes;
    }

    /// <summary>What this member provides to all keyspaces.</summary>
    public MemberServices Member { get; }

    /// <inheritdoc cref="RpcServiceOptions.Keyspace"/>
    public string Name { get; }

    /// <inheritdoc cref="RpcServiceOptions.KeyspaceUrls"/>
    public ImmutableArray<string> Urls { get; }

    /// <summary>This member.</summary>
    public INodeClient Node { get; }

    /// <summary>The keyspace's first shard, which holds its users.</summary>
    public ShardId Shard { get; }

    /// <summary>The id of the keyspace's kind.</summary>
    public int Machine { get; }

    /// <summary>Counts what its clients use, and enforces the operator's limits.</summary>
    public KeyspaceThrottle Throttle => field ??= KeyspaceThrottles.Of(Node, Member.Scheduler).For(Name);

    /// <summary>Identifies callers and checks their permissions.</summary>
    public KeyspaceAccess Access { get; }

    /// <summary>True if it is the keyspace that every cluster has.</summary>
    public bool IsDefault => Name == KeyspaceRules.DefaultName;

    /// <summary>True if it holds etcd's keys.</summary>
    public bool IsEtcd => Machine == Catalog.KeyValue.Id;

    /// <summary>The kinds of keyspace that the server knows.</summary>
    public Catalog Kinds => Member.Kinds.Catalog;

    /// <summary>False if users other than the cluster's protect the keys: then no report may name one.</summary>
    public bool MayReportKeys => IsDefault || _auth.WasOff;

    /// <summary>Writes that callers wait for.</summary>
    public long PendingProposals => Volatile.Read(ref _pendingProposals);

    /// <summary>Writes that were refused for the state of this node, or whose outcome is unknown.</summary>
    public long FailedProposals => Volatile.Read(ref _failedProposals);

    /// <summary>This node takes no votes and serves only reads of its own.</summary>
    /// <remarks>
    /// As the cluster has it: groups of keyspaces follow, and a member that was promoted is refused nothing meanwhile.
    /// </remarks>
    public bool IsLearner =>
        Node.StatusOf(Node.ClusterShard == ShardId.First ? Shard : Node.ClusterShard) is { IsLearner: true };

    /// <summary>True for a learner, as in etcd. A standby member instead passes requests on to the leaders.</summary>
    public bool RefusesAsLearner => IsLearner && !Node.IsStandby();

    /// <summary>The keyspace's own quota in bytes, or else the one that the server gives each; 0 means none.</summary>
    public long Quota => Node.Keyspaces.Find(Shard) is { QuotaBytes: > 0 and var own } ? own : _serverQuota;

    /// <summary>
    /// Bytes that the keyspace may take on this member: its quota or, without one, what it takes and what the disk has
    /// room for.
    /// </summary>
    /// <param name="freeBytes">Room on the disk; negative if it is not known.</param>
    /// <returns>Null if nobody can tell.</returns>
    public long? MaxBytes(long freeBytes) => Quota is > 0 and var quota ? quota
        : freeBytes >= 0 && Node.StatusOf(Shard) is { } status ? status.DiskBytes + freeBytes
        : null;

    /// <summary>True if other members hold a shard, and serve it for this one.</summary>
    public bool IsWithOthers(ShardId shard) => Node.StatusOf(shard) is null && Node.IsHostedRemotely(shard);

    /// <summary>
    /// An exception came out of an RPC: a bug, or a disk that does not read. The client learns only that it failed; of
    /// damage the node gets a report, so that it heals.
    /// </summary>
    public RpcError Failed(string rpc, Exception exception)
    {
        if (exception is OutOfMemoryException) { return RpcErrors.NoMemory(Member.Memory.Bytes); }
        _reportBug(rpc, exception);
        if (exception is not CorruptFileException damage) { return RpcErrors.Internal; }

        // A backup reads all groups. Of whose files it is, each knows itself.
        foreach (ShardId shard in Node.ShardsOfKeyspace(Shard)) { Node.ReportCorruption(shard, damage); }
        bool isRepaired = Node.ShardsOfKeyspace(Shard).All(shard => Node.NodesHosting(shard).Count > 1);
        return isRepaired || damage.LostData is not { } lost ? RpcErrors.Corrupt : RpcErrors.Corrupt with
        {
            Message = $"{lost} cannot be read, because a file of its only replica is damaged; "
                + DumpSalvage.Advice("backup --all"),
        };
    }

    /// <summary>Why this member refuses at once, whatever is asked; null if it does not.</summary>
    public RpcError? Refusal(RpcCall call, bool allowedOnLearner)
    {
        if (!call.RequireLeader && allowedOnLearner) { return null; }
        if (Node.StatusOf(Shard) is not { } status) { return null; }
        if (!allowedOnLearner && RefusesAsLearner) { return RpcErrors.NotSupportedForLearner; }
        return call.RequireLeader && status.Leader.IsNone ? RpcErrors.NoLeader : null;
    }

    /// <summary>True if nobody is asked who he is, and the node is none that refuses at once.</summary>
    public bool ServesDirectly(RpcCall call, bool allowedOnLearner) =>
        _auth.WasOff && !Member.Audit.RecordsData(Name) && Refusal(call, allowedOnLearner) is null;

    /// <summary>Whether users are asked for, as of a view.</summary>
    public bool AsksForUsers(IReadView view) => _auth.StateOf(view).IsEnabled;

    /// <summary>How fresh a read of keys must be.</summary>
    /// <param name="call">The call.</param>
    /// <param name="isSerializable">What its message says.</param>
    public ReadLevel LevelOf(in RpcCall call, bool isSerializable)
    {
        if (call.Reads is not { } wish) { return isSerializable ? ReadLevel.Local : ReadLevel.Linearizable; }

        // A session is measured in revisions, which only etcd's keyspaces have.
        ReadLevel level = wish.LevelOf(Shard);
        return IsEtcd || level.Kind != ReadKind.Session ? level : ReadLevel.Linearizable;
    }

    /// <summary>Opens a view that the caller may read, or says why not.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<(IReadView? View, RpcError? Error)> Read(
        ReadLevel level, RpcCall call, bool allowedOnLearner, KvNeeds needs)
    {
        if (Refusal(call, allowedOnLearner) is { } refusal) { return (null, refusal); }
        (ReadResult read, RpcError? error) = await Access.Open(level, call, needs).ConfigureAwait(false);
        if (AwaitsRestore(read.View, needs)) { return (null, RpcErrors.Restoring); }
        if (level.Kind == ReadKind.Linearizable && IsLocked(read.View, needs))
        {
            (read, error) = await OpenUnlocked(call, needs).ConfigureAwait(false);
        }

        if (read.View is not null && call.Reads is { IsTold: true } wish) { Tell(wish, read); }
        return (read.View, error);
    }

    /// <summary>Returns null if the caller is root by the current users, and otherwise the error.</summary>
    public async ValueTask<RpcError?> RequireRoot(RpcCall call, bool allowedOnLearner)
    {
        (IReadView? view, RpcError? error) =
            await Read(ReadLevel.Linearizable, call, allowedOnLearner, KvNeeds.Root).ConfigureAwait(false);
        view?.Dispose();
        return error;
    }

    // Disposes of a view that cannot be used.
    private bool IsLocked(IReadView? view, in KvNeeds needs)
    {
        if (view is null || !IsEtcd) { return false; }
        bool isLocked = true;
        try
        {
            return isLocked = KvLocks.BlocksRead(view, needs);
        }
        finally
        {
            if (isLocked) { view.Dispose(); }
        }
    }

    // The same. Only the default keyspace can be reached during its restore.
    private bool AwaitsRestore(IReadView? view, in KvNeeds needs)
    {
        if (view is null || !IsDefault) { return false; }
        bool awaits = true;
        try
        {
            return awaits = KvQueries.AwaitsRestore(view, needs);
        }
        finally
        {
            if (awaits) { view.Dispose(); }
        }
    }

    /// <summary>Opens a linearizable view in which no transaction is about to change what the caller reads.</summary>
    public async ValueTask<(ReadResult Read, RpcError? Error)> OpenUnlocked(RpcCall call, KvNeeds needs)
    {
        using var wait = new LockWait(Node, Member.Scheduler);
        do
        {
            (ReadResult read, RpcError? error) =
                await Access.Open(ReadLevel.Linearizable, call, needs).ConfigureAwait(false);
            if (!IsLocked(read.View, needs)) { return (read, error); }
        }
        while (await wait.PauseAsync(Shard, call.Stop).ConfigureAwait(false));
        return (default, RpcErrors.Of(KvRefusal.Locked));
    }

    /// <summary>Tells a caller who wants to know what he was given.</summary>
    /// <param name="wish">His.</param>
    /// <param name="served">How fresh it was; null if nothing was read.</param>
    /// <param name="revision">The store's, as he sees it; 0: it has none.</param>
    public void Tell(ReadWish wish, ServedLevel? served, long revision) =>
        wish.Tell(Node.Node, served, Shard, revision);

    // A view is disposed of, whatever happens.
    private void Tell(ReadWish wish, in ReadResult read)
    {
        try
        {
            Tell(wish, read.Served, IsEtcd ? KvQueries.CurrentRevision(read.View!) : 0);
        }
        catch
        {
            read.View!.Dispose();
            throw;
        }
    }

    /// <summary>Replicates a command with its sender, if users are asked for.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<(KvReply? Reply, RpcError? Error)> Replicate(ReadOnlyMemory<byte> command, RpcCall call)
    {
        if (command.Length > Member.MaxRequestBytes) { return (null, RpcErrors.RequestTooLarge); }
        if (Refusal(call, allowedOnLearner: false) is { } refusal) { return (null, refusal); }
        if (!KvCommand.NeedsSender(command.Span)) { return await ReplicateAsIs(command, call).ConfigureAwait(false); }
        if (_auth.WasOff)
        {
            (KvReply? reply, RpcError? error) = await ReplicateAsIs(command, call).ConfigureAwait(false);
            if (reply is not KvReply.Refused { Refusal: KvRefusal.UserNameEmpty }) { return (reply, error); }

            // Nothing happened. Perhaps since users are asked for by now: this node has that state, as it has the
            // reply.
        }

        (ReadOnlyMemory<byte> signed, RpcError? unknown) =
            await Access.WithSender(command, call).ConfigureAwait(false);
        return unknown is null ? await ReplicateAsIs(signed, call).ConfigureAwait(false) : (null, unknown);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<(KvReply? Reply, RpcError? Error)> ReplicateAsIs(
        ReadOnlyMemory<byte> command, RpcCall call)
    {
        LockWait? wait = null;
        try
        {
            while (true)
            {
                Term term = BeginProposal();
                ProposeResult proposed = await Node.ProposeAsync(Shard, command, call.Stop).ConfigureAwait(false);
                call.Subject?.Times = proposed.Times;
                if (FailureOf(proposed.Outcome, term) is { } failure) { return (null, failure); }
                KvReply reply = Decoded(proposed.Reply);
                if (reply is KvReply.Refused { Refusal: KvRefusal.Locked })
                {
                    wait ??= new LockWait(Node, Member.Scheduler);
                    if (await wait.PauseAsync(Shard, call.Stop).ConfigureAwait(false)) { continue; }
                }

                if (call.Reads is { IsTold: true } wish) { Tell(wish, served: null, reply.Revision); }
                return (reply, null);
            }
        }
        finally
        {
            wait?.Dispose();
        }
    }

    /// <summary>Proposes a command; <see cref="FailureOf"/> must follow, with the term.</summary>
    public ValueTask<ProposeResult> ProposeDirectly(ProposalBuffers buffers, RpcCall call, out Term term)
    {
        term = BeginProposal();
        return Node.ProposeAsync(Shard, buffers, call.Stop);
    }

    /// <summary>Counts a proposal; <see cref="FailureOf"/> must follow, with the term that this returns.</summary>
    public Term BeginProposal()
    {
        Interlocked.Increment(ref _pendingProposals);
        return Node.StatusOf(Shard)?.Term ?? Term.Zero;
    }

    /// <summary>The error for the caller of a proposal that has ended; null if it is done.</summary>
    /// <param name="outcome">What became of it.</param>
    /// <param name="term">The term in which it began.</param>
    public RpcError? FailureOf(RequestOutcome outcome, Term term)
    {
        Interlocked.Decrement(ref _pendingProposals);
        if (outcome == RequestOutcome.Done) { return null; }
        Interlocked.Increment(ref _failedProposals);
        ShardStatus? status = Node.StatusOf(Shard);
        bool leaderFailed = status is not null && (status.Leader.IsNone || status.Term != term);
        return outcome == RequestOutcome.Unknown && leaderFailed
            ? RpcErrors.TimedOutLeaderFailed
            : RpcErrors.Of(outcome);
    }

    public static KvReply Decoded(ReadOnlyMemory<byte> reply)
    {
        bool isReadable = KvReply.TryDecode(reply, out KvReply? decoded);
        Invariant.Holds(
            isReadable && decoded is not null, $"the machine's reply of {reply.Length} bytes cannot be read");
        return decoded;
    }

    /// <summary>Translates the reply to a command about alarms, keyspaces or members.</summary>
    public RpcResult Answer(KvReply reply) => reply is KvReply.Refused refused
        ? RpcErrors.Of(refused.Refusal)
        : RpcResult.Of(SharedMessages.ToMessage(reply, Header(reply.Revision)));

    public ResponseHeader Header(long revision)
    {
        var header = new ResponseHeader();
        FillHeader(header, revision);
        return header;
    }

    public void FillHeader(ResponseHeader header, long revision)
    {
        header.ClusterId = Node.Cluster.Value;
        header.MemberId = Node.Node.Value;
        header.Revision = revision;
        header.RaftTerm = Node.StatusOf(Shard)?.Term.Value ?? 0;
    }

    // Answers of the Cluster service carry no revision (etcd).
    public ResponseHeader ClusterHeader() => Header(revision: 0);

    // Other kinds have no revisions: the entry of the log tells as well which of two answers is the newer one.
    public long RevisionOf(IReadView view) => IsEtcd ? KvQueries.CurrentRevision(view) : (long)view.AppliedIndex.Value;
}
