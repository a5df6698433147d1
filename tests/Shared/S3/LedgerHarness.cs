using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Volumes;

namespace Quorate.Fixtures;

/// <summary>Drives a ledger by its commands.</summary>
internal sealed class LedgerHarness
{
    public LedgerHarness() => Store = new(Machine);

    public VolumeMachine Machine { get; } = new();

    public CheckedStore Store { get; private set; }

    public ImmutableArray<ReplicaId> Voters { get; set; } = Replicas("123");

    public long Clock { get; set; }

    public LedgerHead Head => LedgerQueries.Head(Store);

    public string[] HexRows =>
        [.. Store.Records.Select(static row => $"{Convert.ToHexString(row.Key)} {Convert.ToHexString(row.Value)}")];

    /// <summary>Turns each digit into a replica id.</summary>
    public static ImmutableArray<ReplicaId> Replicas(string digits) =>
        [.. digits.Select(static digit => new ReplicaId((ulong)(digit - '0')))];

    public LedgerStatus Apply(ReadOnlyMemory<byte> command)
    {
        var reply = new ByteWriter();
        ImmutableArray<ReplicaLocation> voters =
            [.. Voters.Select(static id => new ReplicaLocation(id, new(id.Value)))];
        Machine.Apply(new(new(1), default, command.Span, Clock, voters), Store, reply);
        Machine.FlushBufferedWrites(Store);
        return (LedgerStatus)reply.Written[0];
    }

    public void RaiseEpoch() => Apply(LedgerCommands.RaiseEpoch(Head.Epoch, TimeSpan.Zero));

    public void Open(CheckedStore store) => Machine.Open(Store = store);
}
