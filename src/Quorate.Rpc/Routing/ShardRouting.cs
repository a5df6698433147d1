using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Http2;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.FrontDoors.Routing;

/// <summary>Brings the questions of doors about shards to members that show them, and those of others to the doors here. An answer: outcome u8 | who leads the shard u64 | reply.</summary>
/// <param name="router">Finds the members.</param>
/// <param name="node">This one.</param>
/// <param name="host">Has the doors.</param>
internal sealed class ShardRouting(CallRouter router, INodeClient node, DoorHost host) : IShardCalls
{
    private const string Paths = "/quorate/shards/"; // And the door's name.
    private const int HeadBytes = 9;
    private const int MostWaits = 20; // For room, where much is under way: a second.

    /// <summary>True of a request that brings another member's question.</summary>
    public static bool Brings(HttpContext context) => context.Request.Path.Value!.StartsWith(Paths, StringComparison.Ordinal);

    /// <summary>What a search means for who has asked.</summary>
    public static ProposeResult? ResultOf(SentCallEnd end, in ProposeResult answer) => end switch
    {
        SentCallEnd.None => null,
        SentCallEnd.Answered => answer,
        SentCallEnd.Declined => new ProposeResult(RequestOutcome.NoShard, default),
        SentCallEnd.Crowded => new ProposeResult(RequestOutcome.TooBusy, default),
        _ => new ProposeResult(RequestOutcome.Unknown, default),
    };

    /// <inheritdoc/>
    public async ValueTask<ProposeResult?> AskAsync(ShardRequest question, CancellationToken cancellationToken = default)
    {
        // It does not end with this node's streams: a command that was begun comes to its end. Whoever may wait for long has a token that does.
        var call = new Call(router.Callers, node.Keyspaces.Find(question.Shard)?.Name ?? "", question, cancellationToken);
        SentCallEnd end = await router.RouteAsync(call).ConfigureAwait(false);
        for (int wait = 0; end == SentCallEnd.Crowded && wait < MostWaits && await call.PauseAsync().ConfigureAwait(false); wait++) { end = await router.RouteAsync(call).ConfigureAwait(false); }
        return ResultOf(end, call.Answer);
    }

    /// <inheritdoc/>
    public async ValueTask<ProposeResult> AskMemberAsync(NodeId member, ShardRequest question, CancellationToken stop)
    {
        var call = new Call(router.Callers, node.Keyspaces.Find(question.Shard)?.Name ?? "", question, stop);
        SentCallEnd end = await call.TryAsync(member).ConfigureAwait(false);
        return ResultOf(end, call.Answer) ?? new(RequestOutcome.NoShard, default);
    }

    /// <summary>Answers another member, or declines.</summary>
    public async Task TakeAsync(HttpContext context)
    {
        string name = context.Request.Path.Value![Paths.Length..];
        byte[] question = await CommandRouting.ReadAllAsync(context.Request.BodyReader, context.RequestAborted).ConfigureAwait(false);
        (ShardId shard, int length) = ReadShard(question);

        // A replica that waits for the cluster's lock is not shown, but it must receive that lock.
        bool isHere = shard == ShardRequest.NoShard
            ? name is DoorNames.Etcd or DoorNames.Transactions
            : node.Shows(shard) || node.AccessOf(shard) is not null;
        ShardAnswer answer = length == 0
            || host.Doors.FirstOrDefault(door => door.Name == name) is not IShardDoor door
            || (!isHere && door.NeedsReplica(question.AsSpan(length)))
            ? new(RequestOutcome.NoShard, default)
            : await door.AnswerAsync(shard, question.AsMemory(length), context.RequestAborted).ConfigureAwait(false);
        if (answer.Outcome is RequestOutcome.NoShard or RequestOutcome.Stopping)
        {
            HttpExchange.Decline(context);
            return;
        }

        PipeWriter to = context.Response.BodyWriter;
        Span<byte> head = to.GetSpan(HeadBytes);
        head[0] = (byte)answer.Outcome;
        BinaryPrimitives.WriteUInt64LittleEndian(head[1..], node.StatusOf(shard)?.LeaderNode.Value ?? 0);
        to.Advance(HeadBytes);
        to.Write(answer.Reply.Span);
        if (answer.Rest is not { } rest) { return; }
        context.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = null; // Who has asked may have a slow client.
        await rest(to).ConfigureAwait(false);
    }

    private static (ShardId Shard, int Length) ReadShard(byte[] question)
    {
        var reader = new ByteReader(question);
        var shard = new ShardId(reader.VarUInt());
        return reader.Failed ? default : (shard, reader.Offset);
    }

    private sealed class Call(MemberCallers callers, string keyspace, ShardRequest question, CancellationToken stop)
        : RoutedCall(callers, keyspace, question.ChangesNothing, timeLeft: null, stop)
    {
        private NodeId _leader;

        /// <summary>What a member has said.</summary>
        public ProposeResult Answer { get; private set; }

        public override ShardId? Group => question.Shard;

        public override NodeId Better => _leader;

        protected override ReadOnlyMemory<byte> Request { get; } = Encode(question);

        protected override void WriteHeaders(HeaderBlock to)
        {
            to.Add(":method"u8, "POST");
            to.Add(":scheme"u8, "http");
            to.Add(":path"u8, Paths + question.Door);
        }

        protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
        {
            var come = new ByteWriter();
            while (true)
            {
                AnswerPart part = await call.NextAsync().ConfigureAwait(false);
                int bytes = Math.Max(2 * come.Capacity, come.Length + part.Body.Length);
                bool grows = come.Length + part.Body.Length > come.Capacity && bytes > RequestMemory.SmallBytes;
                if (grows && question.AdmitsReply?.Invoke(bytes) == false) { return SentCallEnd.GivenUp; }
                come.Raw(part.Body.Span);
                if (question.Take is { } take && come.Length > HeadBytes)
                {
                    HasBegun = true;
                    await take(come.WrittenMemory[HeadBytes..]).ConfigureAwait(false);
                    come.Truncate(HeadBytes);
                }

                call.Consumed(part.Body.Length);
                if (part.End == SentCallEnd.None) { continue; }
                if (part.End != SentCallEnd.Answered) { return part.End; }
                if (come.Length < HeadBytes) { return SentCallEnd.Broken; }
                _leader = new(BinaryPrimitives.ReadUInt64LittleEndian(come.Written[1..]));
                Answer = new((RequestOutcome)come.Written[0], come.WrittenMemory[HeadBytes..]);
                return part.End;
            }
        }

        private static ReadOnlyMemory<byte> Encode(ShardRequest question)
        {
            var bytes = new ByteWriter(16 + question.Body.Length);
            bytes.VarUInt(question.Shard.Value);
            bytes.Raw(question.Body.Span);
            return bytes.WrittenMemory;
        }
    }
}
