using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>Finds the buckets whose policies admit anonymous clients. Answer: n varuint | n x name text.</summary>
internal static class PublicPolicies
{
    private const int MaxListed = 1000;

    /// <summary>Reads this member's replica, or asks a member that has one. Returns none if nobody answers.</summary>
    public static async ValueTask<List<string>> FindAsync(
        ServedKeyspace served, Keyspace keyspace, CancellationToken stop)
    {
        if (served.Member.Kinds.Find(keyspace.Machine)?.PublicBucketsIn is null) { return []; }
        ShardId shard = keyspace.Shard;
        if (!served.Node.CanServe(shard) && served.Node.Level >= FeatureLevel.BucketSettings
            && await AccessQuestions.PoliciesAsync(served.Node, shard, stop).ConfigureAwait(false) is { } reply)
        {
            return Read(reply.Span);
        }

        var own = new ByteWriter();
        await AnswerAsync(served, keyspace, own, stop).ConfigureAwait(false);
        return own.Length == 0 ? [] : Read(own.Written);
    }

    /// <summary>Writes the answer from this member's replica, or nothing if it has none.</summary>
    public static async ValueTask AnswerAsync(
        ServedKeyspace served, Keyspace keyspace, ByteWriter reply, CancellationToken stop)
    {
        ReadResult read = await served.Node.ReadAsync(keyspace.Shard, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null || served.Member.Kinds.Find(keyspace.Machine)?.PublicBucketsIn is not { } list) { return; }
        await default(PoolThread);
        string[] names = [.. list(view).Take(MaxListed)];
        reply.VarUInt((ulong)names.Length);
        foreach (string name in names) { reply.Text(name); }
    }

    private static List<string> Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var names = new List<string>();
        for (int left = reader.ReadCount(MaxListed); left > 0; left--) { names.Add(reader.Text()); }
        return names;
    }
}
