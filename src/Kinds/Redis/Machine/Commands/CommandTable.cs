using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>All commands of the Redis protocol that are served. To add one: a line in its group, with what runs it.</summary>
/// <remarks>From here come arity checks, routing, access control, the answers of COMMAND, and the table in the documentation.</remarks>
public static class CommandTable
{
    private const int MostShown = 128; // Bytes of a command that errors repeat.
    private const string NotInScript = "ERR This Redis command is not allowed from script";
    private const string WrongCountInScript = "ERR Wrong number of args calling Redis command from script";

    private static readonly (string Group, ImmutableArray<CommandSpec> Specs)[] Groups =
    [
        ("connection", DoorCommands.Connection),
        ("server", [.. DoorCommands.Server, .. AccessCommands.Table]),
        ("transactions", DoorCommands.Transactions),
        ("pubsub", DoorCommands.PubSub),
        ("cluster", DoorCommands.Cluster),
        ("sentinel", FromRedis8(DoorCommands.Sentinel)),
        ("bitmap", BitmapCommands.Table),
        ("json", FromRedis8(JsonCommands.Table)),
        ("bf", FromRedis8(BloomCommands.Table)),
        ("geo", GeoCommands.Table),
        ("hyperloglog", HyperLogLogCommands.Table),
        ("generic", [.. KeyCommands.Table, .. DumpCommands.Table, .. SortCommands.Table]),
        ("scripting", [.. ScriptCommands.Table, .. FunctionCommands.Table]),
        ("string", [.. StringCommands.Table, .. FromRedis8(ConditionalStringCommands.Table)]),
        ("list", ListCommands.Table),
        ("hash", [.. HashCommands.Table, .. FromRedis8(HashFieldCommands.Table)]),
        ("set", SetCommands.Table),
        ("sorted-set", SortedSetCommands.Table),
        ("stream", FromRedis8(StreamDeleteCommands.Table)),
        ("stream", [.. StreamCommands.Table, .. StreamGroupCommands.Table, .. StreamInfoCommands.Table]),
    ];

    private static readonly FrozenDictionary<string, CommandSpec> ByName = Collect();
    private static readonly FrozenDictionary<string, CommandSpec>.AlternateLookup<ReadOnlySpan<char>> Lookup = ByName.GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly FrozenDictionary<ulong, CommandSpec> ByShortName = ByName.Values
        .Where(static spec => spec.Name.Length <= sizeof(ulong) && spec.Name.All(char.IsAsciiLetter))
        .ToFrozenDictionary(static spec => Pack(Encoding.ASCII.GetBytes(spec.Name)));

    /// <summary>Every command and subcommand, in order of name.</summary>
    public static ImmutableArray<CommandSpec> WithSubcommands { get; } = [.. ByName.Values.OrderBy(static spec => spec.Name, StringComparer.Ordinal)];

    /// <summary>Every command that is no subcommand, in order of name.</summary>
    public static ImmutableArray<CommandSpec> All { get; } =
        [.. ByName.Values.Where(static spec => !spec.Name.Contains('|', StringComparison.Ordinal)).OrderBy(static spec => spec.Name, StringComparer.Ordinal)];

    /// <summary>Categories of commands for access control, in Redis' order.</summary>
    public static ImmutableArray<string> Categories { get; } =
    [
        "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking",
        "dangerous", "connection", "transaction", "scripting", "json", "bloom",
    ];

    /// <summary>The command of that name, in whatever case; null if there is none.</summary>
    public static CommandSpec? Find(ReadOnlySpan<byte> name)
    {
        if (name.Length <= sizeof(ulong) && ByShortName.TryGetValue(Pack(name), out CommandSpec? known))
        {
            return known;
        }

        if (name.Contains((byte)'|')) { return null; } // Subcommands are found by two words.
        Span<char> lower = stackalloc char[32];
        return name.Length <= lower.Length && Ascii.ToLower(name, lower, out int length) == System.Buffers.OperationStatus.Done && Lookup.TryGetValue(lower[..length], out CommandSpec? spec)
            ? spec
            : null;
    }

    /// <summary>The command that some words are, or its subcommand; else null, and the reply says what is wrong with them.</summary>
    public static CommandSpec? Find(Arguments words, ReplyWriter reply, int level)
    {
        if (Find(words[0]) is not { IsSubcommand: false } spec || spec.Level > level)
        {
            reply.Error(Encoding.Latin1.GetBytes(UnknownCommand(words)));
            return null;
        }

        if (spec.Subcommands.Count > 0 && words.Count > 1)
        {
            string sub = Encoding.Latin1.GetString(words[1]);
            if (!spec.Subcommands.TryGetValue(sub.ToLowerInvariant(), out CommandSpec? found))
            {
                reply.Error($"ERR unknown subcommand '{Shown(sub, MostShown)}'. Try {spec.Name.ToUpperInvariant()} HELP.");
                return null;
            }

            spec = found;
        }

        if (spec.Takes(words.Count)) { return spec; }
        reply.Error(Errors.Arity(spec.Name));
        return null;
    }

    /// <summary>The command or subcommand that some words name, however many they are; null if there is none.</summary>
    public static CommandSpec? Resolve(Arguments words)
    {
        CommandSpec? spec = Find(words[0]);
        return spec is null or { IsSubcommand: true } ? null
            : spec.Subcommands.Count == 0 || words.Count == 1 ? spec
            : spec.Subcommands.GetValueOrDefault(Encoding.Latin1.GetString(words[1]).ToLowerInvariant());
    }

    /// <summary>Like <see cref="Resolve(Arguments)"/>, but finds only the commands of a feature level.</summary>
    internal static CommandSpec? Resolve(Arguments words, int level) =>
        Resolve(words) is { } spec && spec.Level <= level ? spec : null;

    /// <summary>Marks commands as those of <see cref="FeatureLevel.Redis8Commands"/>.</summary>
    internal static ImmutableArray<CommandSpec> FromRedis8(ImmutableArray<CommandSpec> specs)
    {
        foreach (CommandSpec spec in specs) { spec.Level = FeatureLevel.Redis8Commands; }
        return specs;
    }

    /// <summary>The command that some words of a script are; or why they are none that it may run.</summary>
    internal static string? FindForScript(Arguments words, bool isReadOnly, int level, out CommandSpec? spec)
    {
        spec = Resolve(words, level);
        if (spec is null) { return "ERR Unknown Redis command called from script"; }
        if (!spec.Takes(words.Count)) { return WrongCountInScript; }
        if (level < FeatureLevel.Redis8Replies && LegacyObjection(spec, words) is { } objection) { return objection; }
        if ((spec.Flags & CommandFlags.NoScript) != 0) { return NotInScript; }
        if (level < FeatureLevel.ClusterWideRedisClients && spec is { Group: "pubsub", IsSubcommand: true })
        {
            return NotInScript;
        }

        if (!spec.IsOfMachine && level < FeatureLevel.ScriptCommands) { return NotInScript; }
        if (!spec.IsOfMachine && spec.ScriptHandler is null)
        {
            return $"{NotInScript}: {ScriptServerCommands.ReasonToRefuse(spec)}";
        }

        bool isForLog = (spec.Flags & CommandFlags.Write) != 0 || spec.HasAny(CommandTraits.Publishes);
        return isReadOnly && isForLog ? "ERR Write commands are not allowed from read-only scripts." : null;
    }

    // The bit of lower case turns no other byte into a letter.
    private static ulong Pack(ReadOnlySpan<byte> name)
    {
        ulong packed = 0;
        foreach (byte letter in name) { packed = (packed << 8) | letter | 0x20; }
        return packed;
    }

    // What scripts in legacy entries may not call, although the table allows it.
    private static string? LegacyObjection(CommandSpec spec, Arguments words) => spec.Name switch
    {
        "zrank" or "zrevrank" when words.Count > 3 => WrongCountInScript,
        "blpop" or "brpop" or "blmove" or "brpoplpush" or "bzpopmin" or "bzpopmax" => NotInScript,
        "xread" or "xreadgroup" when words.Has("BLOCK"u8) || Ascii.EqualsIgnoreCase(words[1], "BLOCK"u8) =>
            $"ERR {spec.Name} command is not allowed with BLOCK option from scripts",
        _ => null,
    };

    private static string UnknownCommand(Arguments words)
    {
        var text = new StringBuilder("ERR unknown command '");
        text.Append(Shown(Encoding.Latin1.GetString(words[0]), MostShown));
        text.Append(words.Count > 1 ? "', with args beginning with: " : "'");
        int shown = 0;
        for (int i = 1; i < words.Count && shown < MostShown; i++)
        {
            string word = Shown(Encoding.Latin1.GetString(words[i]), MostShown - shown);
            text.Append('\'').Append(word).Append("' ");
            shown += word.Length + 3;
        }

        return text.ToString();
    }

    private static string Shown(string text, int most) => text[..Math.Min(text.Length, most)].Split('\0')[0];

    private static FrozenDictionary<string, CommandSpec> Collect()
    {
        var all = new Dictionary<string, CommandSpec>(StringComparer.Ordinal);
        foreach ((string group, ImmutableArray<CommandSpec> specs) in Groups)
        {
            foreach (CommandSpec spec in specs)
            {
                spec.Group = group;
                spec.Index = all.Count;
                spec.Spread = SpreadForms.Of(spec.Name);
                spec.Traits = CommandTraitTable.Of(spec.Name, group);
                spec.ScriptHandler = ScriptServerCommands.HandlerOf(spec.Name);
                all.Add(spec.Name, spec);
            }
        }

        foreach (CommandSpec spec in all.Values.Where(static spec => !spec.Name.Contains('|', StringComparison.Ordinal)))
        {
            string prefix = spec.Name + "|";
            spec.Subcommands = all.Values.Where(sub => sub.Name.StartsWith(prefix, StringComparison.Ordinal))
                .ToImmutableSortedDictionary(sub => sub.Name[prefix.Length..], sub => sub, StringComparer.Ordinal);
        }

        return all.ToFrozenDictionary(StringComparer.Ordinal);
    }
}
