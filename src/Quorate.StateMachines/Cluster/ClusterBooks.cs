using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>The records of members and keyspaces, and the commands about them: for the machine of the first shard, and for the cluster's own.</summary>
internal sealed class ClusterBooks(Catalog catalog)
{
    private readonly KeyspaceBook _keyspaces = new(catalog);

    /// <summary>As <see cref="IClusterMachine.Keyspaces"/>.</summary>
    public KeyspaceList Keyspaces => _keyspaces.List;

    /// <summary>As <see cref="IClusterMachine.ClusterRecords"/>.</summary>
    public static (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) Records => (MemberStore.Lower.ToArray(), KeyspaceBook.Upper.ToArray());

    /// <summary>True for the cluster's own machine, which alone can place sites.</summary>
    public bool PlacesSites { get; init; }

    /// <summary>Reads what it keeps in memory.</summary>
    public void Open(IStoreReader store) => _keyspaces.Open(store);

    /// <summary>As <see cref="IClusterMachine.IsClusterCommand"/>.</summary>
    public static bool IsAbout(ReadOnlySpan<byte> command) => KvCommand.KindOf(command)
        is (>= KvCommand.Kind.MemberAdd and < (KvCommand.Kind)100) or KvCommand.Kind.KeyspacesLock
        or KvCommand.Kind.KeyspaceLabel or KvCommand.Kind.KeyspaceCreateTied
        or KvCommand.Kind.KeyspaceAutoSplit or KvCommand.Kind.KeyspaceCreateSplitting
        or KvCommand.Kind.KeyspaceRestoreBegin or KvCommand.Kind.KeyspaceRestoreEnd or KvCommand.Kind.KeyspaceSetLimits
        or KvCommand.Kind.KeyspaceCreateCoded or KvCommand.Kind.KeyspaceCreateSites or KvCommand.Kind.KeyspaceSites;

    /// <summary>As <see cref="IClusterMachine.ChangesMembers"/>.</summary>
    public static bool ChangesMembers(ReadOnlySpan<byte> command) =>
        KvCommand.KindOf(command) is KvCommand.Kind.MemberAdd or KvCommand.Kind.MemberPromote or KvCommand.Kind.MemberRemove;

    /// <summary>Begins a split; see <see cref="KeyspaceBook.Split"/>.</summary>
    public KvRefusal Split(
        KvCommand.ShardSplit split, ImmutableArray<ReplicaLocation> voters, IStoreWriter store,
        out GroupSplit? begun) =>
        _keyspaces.Split(split, voters, store, out begun);

    /// <summary>Applies a step of a keyspace's growth. Returns the split to begin, or null.</summary>
    public (ShardId Shard, int Slot)? Grow(PlacementChange.Growth growth, IStoreWriter store) =>
        _keyspaces.Grow(growth, store);

    /// <inheritdoc cref="KeyspaceBook.AddVolume"/>
    public void AddVolume(
        Keyspace keyspace, ErasureScheme code, ImmutableArray<ReplicaLocation> voters, IStoreWriter store) =>
        _keyspaces.AddVolume(keyspace, code, voters, store);

    /// <inheritdoc cref="KeyspaceBook.SetSites"/>
    public void SetSites(Keyspace keyspace, IStoreWriter store) => _keyspaces.SetSites(keyspace, store);

    /// <summary>A group tells how far its split has come.</summary>
    public void HeardOfSplit(PlacementChange.Split told, bool keepsVoters, IStoreWriter store) =>
        _keyspaces.HeardOfSplit(told, keepsVoters, store);

    /// <summary>Applies a command that is about members or keyspaces, and answers it. False: it is not.</summary>
    public bool TryApply(KvCommand decoded, in CommittedCommand command, IStoreWriter store, long revision, ByteWriter reply)
    {
        KvRefusal refusal;
        Keyspace? keyspace;
        switch (decoded)
        {
            case KvCommand.KeyspaceCreate create when create is { Sites.IsEmpty: true, Label: "" } || PlacesSites:
                refusal = _keyspaces.Create(create, command, store, out keyspace);
                break;
            case KvCommand.KeyspaceRestoreEnd end:
                refusal = _keyspaces.EndRestore(end, command, store, out keyspace);
                break;
            case KvCommand.KeyspaceUpdate update:
                refusal = _keyspaces.Update(update, store, out keyspace);
                break;
            case KvCommand.KeyspaceSetLimits limits:
                refusal = _keyspaces.SetLimits(limits, command.Level, store, out keyspace);
                break;
            case KvCommand.KeyspaceAutoSplit change:
                refusal = _keyspaces.SetAutoSplit(change, command.Level, store, out keyspace);
                break;
            case KvCommand.KeyspaceGrow grow:
                refusal = _keyspaces.Grow(grow, command.Level, store, out keyspace);
                break;
            case KvCommand.KeyspaceTell tell:
                refusal = _keyspaces.Tell(tell, command, store, out keyspace);
                break;
            case KvCommand.KeyspaceDelete gone:
                refusal = _keyspaces.Delete(gone, command.Level, store, out keyspace);
                break;
            case KvCommand.KeyspacesLock change:
                refusal = _keyspaces.Lock(change, store);
                if (refusal == KvRefusal.None) { new KvReply.AuthDone(revision).Encode(reply); }
                else { KvReply.EncodeRefused(reply, revision, refusal); }
                return true;
            case KvCommand.MemberAdd or KvCommand.MemberPromote or KvCommand.MemberRemove or KvCommand.MemberUpdate
                or KvCommand.MemberPublish or KvCommand.MemberSeed:
                (refusal, ulong member) = MemberBook.Apply(decoded, store);
                if (refusal == KvRefusal.None) { new KvReply.Member(revision, member).Encode(reply); }
                else { KvReply.EncodeRefused(reply, revision, refusal); }
                return true;
            case KvCommand.KeyspaceCopies or KvCommand.ShardSplit or KvCommand.MemberSetMode
                or KvCommand.KeyspaceCreate or KvCommand.KeyspaceSites or KvCommand.KeyspaceLabel:
                // There is no map yet; the cluster's own group will have one.
                KvReply.EncodeRefused(reply, revision, KvRefusal.KeptElsewhere);
                return true;
            default:
                return false;
        }

        if (refusal == KvRefusal.None) { new KvReply.Keyspace(revision, keyspace!.Shard.Value, keyspace.QuotaBytes).Encode(reply); }
        else { KvReply.EncodeRefused(reply, revision, refusal); }
        return true;
    }
}
