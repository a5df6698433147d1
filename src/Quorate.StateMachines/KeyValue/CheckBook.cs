using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// The comparison of replicas that was begun last by a command of this machine: as members did before <see cref="FeatureLevel.HostChecks"/>, and do while one of them is
/// older. Record: kind u8 (0C); a <see cref="StateCheck"/>.
/// </summary>
/// <remarks>
/// Beginning one overwrites all of it, whatever was there: a replica whose record is wrong, or that did not know of the one before, is
/// right again. So it is no part of what is compared: a state keeps its hash as long as nobody writes.
/// </remarks>
internal sealed class CheckBook : ILegacyChecks
{
    /// <summary>First byte of its record's key.</summary>
    public const byte Kind = 0x0C;

    /// <inheritdoc/>
    public StateCheck? Last { get; private set; }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Begin() => Encoded(new KvCommand.CheckBegin(KvStateHash.Number));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Report(LogIndex at, StateReport report) => Encoded(new KvCommand.CheckReport(at, report));

    /// <summary>Reads what it keeps in memory.</summary>
    public void Open(IStoreReader store) => Last = store.TryGet([Kind], out ReadOnlySpan<byte> record) ? StateCheck.Read(record) : null;

    /// <summary>Begins a comparison, in place of the one before.</summary>
    public void Begin(KvCommand.CheckBegin begin, in CommittedCommand command, IStoreWriter store) =>
        Set(new(command.Index, begin.HashFormat, [.. command.Voters.Select(static voter => voter.Replica)], []), store);

    /// <summary>Adds a report.</summary>
    /// <returns>True if it was the one with which nobody can tell any more who is wrong.</returns>
    public bool Add(KvCommand.CheckReport command, IStoreWriter store)
    {
        if (Last?.With(command.At, command.Report) is not { } more) { return false; }
        Set(more, store);
        return more.BecameUndecided;
    }

    private void Set(StateCheck check, IStoreWriter store)
    {
        var record = new ByteWriter(128);
        check.Write(record);
        store.Put([Kind], record.Written);
        Last = check;
    }

    private static ReadOnlyMemory<byte> Encoded(KvCommand command)
    {
        var writer = new ByteWriter(64);
        command.Encode(writer);
        return writer.ToArray();
    }
}
