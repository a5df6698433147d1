using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Redis.Tests;

/// <summary>Sends the commands of two-phase commit to one machine. Each attempt is the youngest so far.</summary>
internal sealed class PartDriver(StructuresHarness redis, int lastSlot = 0)
{
    private const ulong Driver = 7;

    private ulong _attempts;

    /// <summary>The attempt that was begun last.</summary>
    public AttemptId Last => new(Driver, _attempts);

    public static string Replies(TransactionReply reply) =>
        StructuresHarness.Text(RedisPart.RepliesIn(reply.Results[0].Bytes).Span);

    /// <summary>Goes on with the same machine after a split.</summary>
    public PartDriver With(int newLastSlot) => new(redis, newLastSlot) { _attempts = _attempts };

    public RedisPart Part(params string[] lines) => Part(lines.Select(static line => line.Split(' ')));

    public RedisPart Part(IEnumerable<string[]> commands)
    {
        var part = new RedisPart(lastSlot);
        part.Steps.AddRange(commands.Select(static words => new PartStep.Command(0, StructuresHarness.Words(words))));
        return part;
    }

    public TransactionReply Prepare(params string[] lines) => Prepare(Part(lines));

    public TransactionReply Prepare(RedisPart part) => Prepare(part.Encode());

    public TransactionReply Prepare(ReadOnlyMemory<byte> part) =>
        Send(new Prepare(new(Driver, ++_attempts), _attempts, new ShardId(99), part));

    public TransactionReply Decide(RedisPart part, string? id = null, int slot = 0) =>
        Send(new Decide(new(Driver, ++_attempts), _attempts, part.Encode())
        {
            Client = id is null
                ? null
                : new(ClientId.Of(Encoding.UTF8.GetBytes(id), []), slot, default, TransactionStatus.Done, []),
        });

    public void Commit(TransactionReply vote, AttemptId? attempt = null) =>
        Send(new Settle([new(attempt ?? Last, vote.PreparedIn)]));

    public void Abort() => Send(new Settle([new(Last, LogIndex.Zero)]));

    private TransactionReply Send(TransactionCommand command) =>
        TransactionReply.Decode(redis.Apply(command.Encode().Span));
}
