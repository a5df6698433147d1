using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;
using Quorate.StateMachines.Cluster;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Rpc.Routing;

/// <summary>Brings commands to other members that were under way when their replica left this node, and takes those of others.</summary>
/// <param name="router">Finds the members.</param>
/// <param name="node">This one.</param>
internal sealed class CommandRouting(CallRouter router, INodeClient node)
{
    private const string Path = "/quorate/commands";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(7); // As NodeConfig.RequestTicks.

    /// <summary>True of a request that brings another member's command.</summary>
    public static bool Brings(HttpContext context) => context.Request.Path.Value == Path;

    /// <summary>Has another member go on with a command.</summary>
    public async ValueTask<ProposeResult> SendOnAsync(OrphanedProposal command, CancellationToken stop)
    {
        string keyspace = node.Keyspaces.Find(command.Shard)?.Name ?? KeyspaceRules.DefaultName;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stop, router.Ending);
        using CancellationTokenSource time = node.Time.CreateTimeout(Patience, ending.Token);
        var travelling = new TravellingCommand(node, command);
        var call = new Call(router.Callers, keyspace, travelling, time.Token);
        SentCallEnd end;
        do
        {
            end = await router.RouteAsync(call).ConfigureAwait(false);
        }
        while (end == SentCallEnd.Crowded && await call.PauseAsync().ConfigureAwait(false)); // Many leave at once: there is room in a moment.
        return await travelling.EndAsync(end, time.Token).ConfigureAwait(false);
    }

    /// <summary>Goes on with another member's command, or declines it.</summary>
    public async Task TakeAsync(HttpContext context)
    {
        OrphanedProposal? command = Decode(await ReadAllAsync(context.Request.BodyReader, context.RequestAborted).ConfigureAwait(false));
        ProposeResult result = command is null || !node.CanServe(command.Shard) ? new(RequestOutcome.NoShard, default)
            : await node.ProposeAsync(command, context.RequestAborted).ConfigureAwait(false);
        if (result.Outcome == RequestOutcome.NoShard)
        {
            HttpExchange.Decline(context);
            return;
        }

        context.Response.BodyWriter.Write([(byte)result.Outcome]);
        context.Response.BodyWriter.Write(result.Reply.Span);
    }

    /// <summary>All that another member sends with a request.</summary>
    internal static async ValueTask<byte[]> ReadAllAsync(PipeReader body, CancellationToken stop)
    {
        while (true)
        {
            ReadResult read = await body.ReadAsync(stop).ConfigureAwait(false);
            if (read.IsCompleted)
            {
                byte[] all = read.Buffer.ToArray();
                body.AdvanceTo(read.Buffer.End);
                return all;
            }

            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    private static byte[] Encode(OrphanedProposal command)
    {
        var bytes = new ByteWriter(64 + command.Command.Length);
        bytes.VarUInt(command.Shard.Value);
        bytes.U64(command.Identity.Session);
        bytes.VarUInt(command.Identity.Sequence);
        bytes.VarUInt(command.Identity.First.Value);
        bytes.Bytes(command.Command.Span);
        LevelSuffix.Write(bytes, command.Identity.Level);
        return bytes.ToArray();
    }

    private static OrphanedProposal? Decode(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        var shard = new ShardId(reader.VarUInt());
        var identity = new CommandIdentity(reader.U64(), reader.VarUInt(), new(reader.VarUInt()));
        byte[] command = reader.Bytes().ToArray();
        return LevelSuffix.TryRead(ref reader, out int level)
            ? new OrphanedProposal(shard, identity with { Level = level }, WasSent: true, command)
            : null;
    }

    private sealed class Call(MemberCallers callers, string keyspace, TravellingCommand travelling, CancellationToken stop)
        : RoutedCall(callers, keyspace, isRepeatable: true, timeLeft: null, stop)
    {
        public override ShardId? Group => travelling.Command.Shard;

        protected override ReadOnlyMemory<byte> Request { get; } = Encode(travelling.Command);

        protected override void WriteHeaders(HeaderBlock to)
        {
            to.Add(":method"u8, "POST");
            to.Add(":scheme"u8, "http");
            to.Add(":path"u8, Path);
        }

        protected override async ValueTask<SentCallEnd> AnswerAsync(SentCall call)
        {
            var answer = new ByteWriter();
            while (true)
            {
                AnswerPart part = await call.NextAsync().ConfigureAwait(false);
                answer.Raw(part.Body.Span);
                call.Consumed(part.Body.Length);
                if (part.End == SentCallEnd.Answered && answer.Length > 0) { return travelling.Take(new((RequestOutcome)answer.Written[0], answer.WrittenMemory[1..])); }
                if (part.End == SentCallEnd.None) { continue; }
                if (part.End != SentCallEnd.Declined) { travelling.Lose(); }
                return part.End;
            }
        }
    }
}
