using System.Text;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Recognizes the commands that may take a job, and so must not run for a client that has closed.</summary>
internal static partial class PoppingCommands
{
    /// <summary>True for a pop, and for the call of a script that may write.</summary>
    public static bool MayInclude(CommandSpec spec) =>
        spec.IsPoll || (spec.HasAny(CommandTraits.Scripting) && spec.Name is "eval" or "evalsha" or "fcall");

    /// <summary>True for a pop, and for a script whose text or arguments name one, or whose text is unknown.</summary>
    public static bool Include(RedisKeyspace keyspace, Arguments words)
    {
        if (CommandTable.Resolve(words) is not { } spec || !MayInclude(spec)) { return false; }
        return spec.IsPoll || Enumerable.Range(1, words.Count - 1).Any(i => NamesPop(words[i]))
            || (spec.Name != "eval" && (SourceOf(keyspace, spec, words) is not { } source || NamesPop(source)));
    }

    private static bool NamesPop(ReadOnlySpan<byte> text) => Names().IsMatch(Encoding.Latin1.GetString(text));

    private static byte[]? SourceOf(RedisKeyspace keyspace, CommandSpec spec, Arguments words)
    {
        if (keyspace.RecentScripts.Expand(words, AccessUser.Open) is { } eval) { return eval[1].ToArray(); }
        if (keyspace.Find() is not { } shard) { return null; }
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        try { return view is null ? null : new StructureReader(view, 0, unixTime: 0, seed: 0).SourceOf(spec, words); }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            return null;
        }
    }

    // A script can also read a job and then remove it.
    [GeneratedRegex(
        @"\b(b?[lrsz]m?pop(min|max|lpush)?|b?lmove|smove|getdel|xreadgroup|x(auto)?claim|[lz]rem(range\w+)?|ltrim)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Names();
}
