using Quorate.Core;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Fixtures;

/// <summary>The least machine of another kind than etcd's: "key=value" sets a key, and the reply is the value before. Users and alarms are those that all kinds have.</summary>
internal sealed class TinyMachine : KindMachine, IStateMachine
{
    public static readonly MachineKind Kind = new(99, "tiny", FeatureLevel.Newest, static (_, _) => new TinyMachine());

    protected override void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        int end = command.Payload.IndexOf((byte)'=');
        if (end < 1 || command.Payload[0] < 'a') { return; }
        if (store.TryGet(command.Payload[..end], out ReadOnlySpan<byte> old)) { reply.Raw(old); }
        store.Put(command.Payload[..end], command.Payload[(end + 1)..]);
    }

    public void FlushBufferedWrites(IStoreWriter store)
    {
    }

    public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

    public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;
}
