using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>How a keyspace is protected, according to one of its replicas.</summary>
/// <param name="IsUntrusting">True if it requires a login, and only its own users count.</param>
/// <param name="OwnUserCount">The number of its own users, of either sort.</param>
/// <param name="OwnUsers">The first of their names.</param>
internal sealed record KeyspaceLogins(bool IsUntrusting, int OwnUserCount, ImmutableArray<string> OwnUsers)
{
    private const int MaxNames = 20;
    private const int MaxNameLength = 100;

    /// <summary>Reads this member's replica, or asks a member that has one. Returns null if none answers.</summary>
    public static async ValueTask<KeyspaceLogins?> InspectAsync(
        INodeClient node, Catalog catalog, Keyspace keyspace, CancellationToken stop)
    {
        if (!node.CanServe(keyspace.Shard)
            && await AccessQuestions.LoginsAsync(node, keyspace.Shard, stop).ConfigureAwait(false) is { } reply)
        {
            return Read(reply.Span);
        }

        return await ReadHereAsync(node, catalog, keyspace, stop).ConfigureAwait(false);
    }

    /// <summary>Reads this member's replica; null if it has none.</summary>
    public static async ValueTask<KeyspaceLogins?> ReadHereAsync(
        INodeClient node, Catalog catalog, Keyspace keyspace, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(keyspace.Shard, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null || catalog.Find(keyspace.Machine) is not { } kind) { return null; }
        string[] names =
        [
            .. AuthQueries.Users(view).Select(static user => user.Name).Concat(kind.ProtocolUsers?.Names(view) ?? []),
        ];
        return new(
            kind.IsProtected(view) && !AuthQueries.State(view).TrustsCluster, names.Length,
            [.. names.Take(MaxNames).Select(static name => name[..Math.Min(name.Length, MaxNameLength)])]);
    }

    /// <summary>Writes it for another member.</summary>
    public void Write(ByteWriter writer)
    {
        writer.Bool(IsUntrusting);
        writer.VarUInt((ulong)OwnUserCount);
        foreach (string name in OwnUsers) { writer.Text(name); }
    }

    private static KeyspaceLogins Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var logins = new KeyspaceLogins(reader.Bool(), reader.ReadCount(int.MaxValue), []);
        var names = new List<string>();
        while (reader.Remaining > 0 && !reader.Failed) { names.Add(reader.Text()); }
        return logins with { OwnUsers = [.. names] };
    }
}
