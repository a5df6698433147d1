using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine;

/// <summary>
/// Event streams: topics whose partitions are sequences of batches, as Kafka's clients know them. A partition is rows, many of them in a group: what changes together is one
/// entry of the log. Commands are lines of <see cref="StreamWorks"/>; what only reads is <see cref="StreamQueries"/>.
/// </summary>
public sealed class KafkaMachine : KindMachine, IStateMachine
{
    private readonly StreamState _state;

    /// <summary>Makes it; to be opened.</summary>
    public KafkaMachine() => _state = new StreamState(Users);

    /// <inheritdoc/>
    protected override long? OwnDeadline => _state.Agenda.Next;

    /// <inheritdoc/>
    protected override DumpContent Dumps => KafkaKind.Machine.Dumps;

    /// <inheritdoc/>
    /// <remarks>The brokers' addresses lead to the source of the backup, which may be a keyspace in use.</remarks>
    protected override void CompleteRestore(IStoreWriter store) =>
        store.DeleteRange(StreamRows.Brokers, StreamRows.BrokersEnd);

    /// <inheritdoc/>
    protected override void OpenOwn(IStoreReader store) => _state.Open(store);

    /// <inheritdoc/>
    protected override bool IsHousekeeping(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row.SequenceEqual(StreamRows.Head) || row.StartsWith(StreamRows.Brokers);

    /// <inheritdoc/>
    protected override void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        _state.Begin(store, command.Index, command.Clock, command.StampedAt.UnixMilliseconds);
        _state.IsFull = RefusesWrites;
        _state.Level = command.Level;
        var reader = new ByteReader(command.Payload);
        if (!_state.Access.Admits(store, command.Level, ref reader, reply)) { return; }
        if (StreamWorks.Find(reader.U8()) is { } work) { work(ref reader, _state, reply); }
        else { reply.U16((ushort)StreamError.UnsupportedVersion); }
    }

    /// <inheritdoc/>
    public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) =>
        IsAboutUsers(command) ? CommandUrgency.FreesSpace : StreamWorks.UrgencyOf(NumberOf(command));

    /// <inheritdoc/>
    /// <remarks>Consumer groups and compaction continue over the quota, because they help to free space.</remarks>
    public bool NeedsQuota(ReadOnlySpan<byte> command) =>
        NumberOf(command) is Produce.Number or CreateTopic.Number or AddPartitions.Number;

    /// <inheritdoc/>
    protected override void ApplyOwnTimer(LogIndex index, long due, IStoreWriter store)
    {
        _state.Begin(store, index, due, time: 0);
        _state.Access.BeNode();
        foreach ((byte kind, byte[] rest) in _state.Agenda.Take(store, due)) { StreamWorks.FindDue(kind)?.Invoke(rest, _state); }
    }

    /// <inheritdoc/>
    public void Finish(IStoreWriter store) => _state.Finish(store);

    /// <inheritdoc/>
    public int FilterPrefixLength(ReadOnlySpan<byte> key) => StreamRows.FilterPrefixLength(key);

    /// <inheritdoc/>
    public bool IsBulk(ReadOnlySpan<byte> key) => StreamRows.IsBatch(key);

    /// <inheritdoc/>
    public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;

    private static byte NumberOf(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        byte number = reader.U8();
        if (number != SentCommand.Number) { return number; }
        SentCommand.ReadCaller(ref reader);
        return reader.U8();
    }
}
