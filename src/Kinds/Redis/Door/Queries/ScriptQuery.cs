using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// A <see cref="CommandQuery"/> with scripts. The member that runs them records their refusals in its audit log, and
/// needs the client's address for that.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="body">Address text | command.</param>
internal sealed class ScriptQuery(RedisKeyspace keyspace, ReadOnlyMemory<byte> body)
    : BytesQuery((byte)QueryCode.RunScripts, consistency: null)
{
    /// <inheritdoc/>
    public override bool ChangesNothing => false;

    /// <summary>Returns the request for a command, or null if the command needs no address.</summary>
    public static byte[]? Wrap(RedisKeyspace keyspace, ReadOnlyMemory<byte> command)
    {
        if (!keyspace.Audit.IsOn || keyspace.Node.Level < FeatureLevel.RedisScriptAddresses
            || SessionAudit.SenderOf(keyspace, CommandBatch.OriginOf(command.Span)) is not { Audit.Origin: > 0 } sender)
        {
            return null;
        }

        var address = new ByteWriter();
        address.Text(sender.Address);
        return [(byte)QueryCode.RunScripts, .. address.Written, .. command.Span];
    }

    /// <inheritdoc/>
    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        var reader = new ByteReader(body.Span);
        (string address, ReadOnlyMemory<byte> command) = (reader.Text(), body[^reader.Remaining..]);
        (ShardId, ulong) sender = (source.Shard, CommandBatch.OriginOf(command.Span));
        keyspace.RemoteSenders[sender] = address;
        try { return await new CommandQuery(keyspace, command).RunAsync(source).ConfigureAwait(false); }
        finally { keyspace.RemoteSenders.TryRemove(sender, out _); }
    }

    protected override void Write(ByteWriter to) => to.Raw(body.Span);
}
