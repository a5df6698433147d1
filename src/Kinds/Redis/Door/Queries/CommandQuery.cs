using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a log command, and returns the machine's reply. A view answers reads, and polls that find nothing.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="command">The command; see <see cref="CommandBatch"/>.</param>
/// <param name="expectsWork">True if polls go straight to the log.</param>
internal sealed class CommandQuery(RedisKeyspace keyspace, ReadOnlyMemory<byte> command, bool expectsWork = false)
    : BytesQuery((byte)QueryCode.Run, consistency: null)
{
    /// <inheritdoc/>
    public override bool ChangesNothing => OnlyReads(command);

    /// <summary>True if a log command may be sent again after an unknown outcome.</summary>
    public static bool OnlyReads(ReadOnlyMemory<byte> command) => ViewBatch.Of(command) is { HasPolls: false };

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        ShardId shard = source.Shard;
        if (ViewBatch.Of(command) is { } reads && (!reads.HasPolls || (!expectsWork && FindsNothing(shard, reads))))
        {
            ReadResult read = reads.Specs.Any(SettledViews.AreNeededBy)
                ? await SettledViews.OpenAsync(keyspace, shard).ConfigureAwait(false)
                : await keyspace.ShardClient.OpenAsync(shard, ReadLevel.Linearizable).ConfigureAwait(false);
            using IReadView? view = read.View;
            if (view is null) { return new(read.Outcome, default); }
            var reply = new ByteWriter();
            using MemoryClient member = keyspace.NewMemberClient();
            var room = new ShardReplyRoom(keyspace, member.Replies, reply);
            (reads.Room, reads.ConsumerPolls) = (room, keyspace.ConsumerPolls);
            (long now, ulong seed) = (keyspace.UnixMilliseconds, (ulong)keyspace.Scheduler.GetTimestamp());
            int enough = 1 + keyspace.Budgets.UnsentBytes; // The reply begins with a byte of flags.
            bool isRead = reads.TryRun(view, read.Clock, now, seed, enough, reply);
            if (!isRead && room.NeedsTurn)
            {
                await room.TakeTurnAsync().ConfigureAwait(false);
                try
                {
                    reply.Clear();
                    isRead = reads.TryRun(view, read.Clock, now, seed, enough, reply);
                }
                finally
                {
                    room.ReturnScratch();
                }
            }

            if (isRead)
            {
                return await keyspace.Messages.TryCompleteReadAsync(shard, reads.UsedSlots).ConfigureAwait(false)
                    ? Done(reply.WrittenMemory)
                    : new(RequestOutcome.NoLeader, default);
            }

            source.Stop.ThrowIfCancellationRequested(); // The client of a pop may have closed during the read.
            if (reads.LacksRoom) { return new(RequestOutcome.TooBusy, default); }
        }

        ProposeResult result = await keyspace.ShardClient.ProposeHereOrWaitAsync(shard, command).ConfigureAwait(false);
        bool isKnown = result.Outcome != RequestOutcome.Done
            || await keyspace.Messages.TryCompleteAsync(shard).ConfigureAwait(false);
        return isKnown ? ResultOf(result) : new(RequestOutcome.Unknown, default);
    }

    protected override void Write(ByteWriter to) => to.Raw(command.Span);

    private bool FindsNothing(ShardId shard, ViewBatch polls) =>
        keyspace.PollProbe.FindsNothing(shard, polls.Batch, [.. polls.Specs], polls.Database);
}
