using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Shards;

/// <summary>The requests that a door answers for other members, by their first byte.</summary>
/// <typeparam name="TContext">What the door's queries need besides their shard.</typeparam>
internal sealed class QueryTable<TContext>
{
    private readonly Dictionary<byte, Func<TContext, ReadOnlyMemory<byte>, ShardQuery?>> _decoders = [];

    /// <summary>Reads what follows the first byte, to its end. Null declines the request.</summary>
    public delegate ShardQuery? FieldReader(TContext context, ref ByteReader from);

    /// <summary>The first bytes of all requests.</summary>
    public IEnumerable<byte> Codes => _decoders.Keys;

    /// <summary>Adds a query that is decoded field by field.</summary>
    public QueryTable<TContext> Add(byte code, FieldReader read) => AddRaw(code, (context, body) =>
    {
        var from = new ByteReader(body.Span);
        ShardQuery? query = read(context, ref from);
        return from.AtEnd ? query : null;
    });

    /// <summary>Adds a query that takes all that follows the first byte. Null declines the request.</summary>
    public QueryTable<TContext> AddRaw(byte code, Func<TContext, ReadOnlyMemory<byte>, ShardQuery?> decode)
    {
        _decoders.Add(code, decode);
        return this;
    }

    /// <summary>Adds <see cref="ShardClient.Propose"/>, for commands that are not empty and pass a test.</summary>
    public QueryTable<TContext> AddCommands(Func<TContext, ReadOnlyMemory<byte>, bool>? accepts = null) => AddRaw(
        ShardClient.Propose,
        (context, command) =>
            !command.IsEmpty && accepts?.Invoke(context, command) != false ? new ForwardedCommand(command) : null);

    /// <summary>Returns the query of a request, or null if it is unknown, malformed or declined.</summary>
    public ShardQuery? Decode(TContext context, ReadOnlyMemory<byte> request) =>
        request.IsEmpty ? null : _decoders.GetValueOrDefault(request.Span[0])?.Invoke(context, request[1..]);

    private sealed class ForwardedCommand(ReadOnlyMemory<byte> command)
        : ShardQuery(ShardClient.Propose, consistency: null)
    {
        public override bool ChangesNothing => false;

        // A command cannot be recalled, so it runs to its end even if the other member has gone.
        public override ValueTask<ProposeResult> ServeAsync(
            ShardClient client, ShardId shard, CancellationToken stop) =>
            client.ProposeHereAsync(shard, command, stop: CancellationToken.None);

        protected override void Write(ByteWriter to) => to.Raw(command.Span);
    }
}
