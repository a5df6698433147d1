using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Kafka.Machine;

/// <summary>
/// Event streams: topics whose partitions are sequences of batches, as Kafka's clients know them. A partition is rows, many of them in a group: what changes together is one
/// entry of the log. Commands are lines of <see cref="StreamWorks"/>; what only reads is <see cref="StreamQueries"/>.
/// </summary>
public sealed class KafkaMachine : IStateMachine
{
    private readonly CommonState _common = new();
    private readonly StreamState _state;

    /// <summary>Makes it; to be opened.</summary>
    public KafkaMachine() => _state = new StreamState(_common.Users);

    /// <inheritdoc/>
    public long? NextDeadline => _common.NextDeadline is { } common && _state.Agenda.Next is { } own ? Math.Min(common, own) : _common.NextDeadline ?? _state.Agenda.Next;

    /// <inheritdoc/>
    public void Open(IStoreReader store)
    {
        _common.Open(store);
        _state.Open(store);
    }

    /// <inheritdoc/>
    public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (_common.TryApply(command, store, reply)) { return; }
        _state.Begin(store, command.Index, command.Clock, command.StampedAt.UnixMilliseconds);
        _state.IsFull = _common.RefusalOfWrites != KvRefusal.None;
        _state.Level = command.Level;
        var reader = new ByteReader(command.Payload);
        if (!_state.Access.Admits(store, ref reader, reply)) { return; }
        if (StreamWorks.Find(reader.U8()) is { } work) { work(ref reader, _state, reply); }
        else { reply.U16((ushort)StreamError.UnsupportedVersion); }
    }

    /// <inheritdoc/>
    public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        byte number = reader.U8();
        if (number == SentCommand.Number)
        {
            SentCommand.ReadCaller(ref reader);
            number = reader.U8();
        }

        return StreamWorks.UrgencyOf(number);
    }

    /// <inheritdoc/>
    public void ApplyTimer(LogIndex index, long due, IStoreWriter store)
    {
        _common.EndDue(due, store);
        _state.Begin(store, index, due, time: 0);
        _state.Access.BeNode();
        foreach ((byte kind, byte[] rest) in _state.Agenda.Take(store, due)) { StreamWorks.FindDue(kind)?.Invoke(rest, _state); }
    }

    /// <inheritdoc/>
    public void Finish(IStoreWriter store) => _state.Finish(store);

    /// <inheritdoc/>
    public void MarkDiverged(IStoreWriter store) => _common.MarkDiverged(store);

    /// <inheritdoc/>
    public int FilterPrefixLength(ReadOnlySpan<byte> key) => StreamRows.FilterPrefixLength(key);

    /// <inheritdoc/>
    public bool IsBulk(ReadOnlySpan<byte> key) => StreamRows.IsBatch(key);

    /// <inheritdoc/>
    public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;
}
