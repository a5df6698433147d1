using System.Collections.Immutable;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>COMMAND: what is served, as the table has it.</summary>
internal static class CommandVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("command", DoorVerbs.Now(static (_, _, reply) => WriteAll(reply, CommandTable.All))),
        ("command|count", DoorVerbs.Now(static (_, _, reply) => reply.Integer(CommandTable.All.Length))),
        ("command|docs", DoorVerbs.Now(Docs)),
        ("command|getkeys", DoorVerbs.Now(static (_, words, reply) => Keys(words, reply, withFlags: false))),
        ("command|getkeysandflags", DoorVerbs.Now(static (_, words, reply) => Keys(words, reply, withFlags: true))),
        ("command|help", DoorVerbs.Lines(
            "COMMAND <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "(no subcommand)", "    Return details about all Redis commands.",
            "COUNT", "    Return the total number of commands in this Redis server.",
            "LIST", "    Return a list of all commands in this Redis server.",
            "INFO [<command-name> ...]", "    Return details about multiple Redis commands.", "    If no command names are given, documentation details for all", "    commands are returned.",
            "DOCS [<command-name> ...]", "    Return documentation details about multiple Redis commands.", "    If no command names are given, documentation details for all", "    commands are returned.",
            "GETKEYS <full-command>", "    Return the keys from a full Redis command.",
            "GETKEYSANDFLAGS <full-command>", "    Return the keys and the access flags from a full Redis command.")),
        ("command|info", DoorVerbs.Now(Info)),
        ("command|list", DoorVerbs.Now(List)),
    ];

    private static readonly (CommandFlags Flag, string Name)[] FlagNames =
    [
        (CommandFlags.Write, "write"), (CommandFlags.ReadOnly, "readonly"), (CommandFlags.DenyOom, "denyoom"), (CommandFlags.Admin, "admin"), (CommandFlags.PubSub, "pubsub"),
        (CommandFlags.NoScript, "noscript"), (CommandFlags.Blocking, "blocking"), (CommandFlags.Loading, "loading"), (CommandFlags.Stale, "stale"), (CommandFlags.SkipMonitor, "skip_monitor"),
        (CommandFlags.SkipSlowLog, "skip_slowlog"), (CommandFlags.Asking, "asking"), (CommandFlags.Fast, "fast"), (CommandFlags.NoAuth, "no_auth"), (CommandFlags.NoMandatoryKeys, "no_mandatory_keys"),
        (CommandFlags.NoAsyncLoading, "no_async_loading"), (CommandFlags.NoMulti, "no_multi"), (CommandFlags.MovableKeys, "movablekeys"), (CommandFlags.AllowBusy, "allow_busy"),
    ];

    private static void WriteAll(ReplyWriter reply, IReadOnlyCollection<CommandSpec> specs)
    {
        reply.Array(specs.Count);
        foreach (CommandSpec spec in specs) { Write(reply, spec); }
    }

    private static void Info(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (words.Count == 2)
        {
            WriteAll(reply, CommandTable.All);
            return;
        }

        reply.Array(words.Count - 2);
        for (int i = 2; i < words.Count; i++)
        {
            if (CommandTable.Find(words[i]) is { } spec) { Write(reply, spec); }
            else { reply.NullArray(); }
        }
    }

    private static void Write(ReplyWriter reply, CommandSpec spec)
    {
        reply.Array(10);
        reply.Bulk(spec.Name);
        reply.Integer(spec.Arity);
        string[] flags = [.. FlagNames.Where(flag => (spec.Flags & flag.Flag) != 0).Select(static flag => flag.Name)];
        reply.Set(flags.Length);
        foreach (string flag in flags) { reply.Simple(Encoding.ASCII.GetBytes(flag)); }
        reply.Integer(spec.FirstKey);
        reply.Integer(spec.LastKey);
        reply.Integer(spec.KeyStep);
        reply.Set(spec.Categories.Length);
        foreach (string category in spec.Categories) { reply.Simple(Encoding.ASCII.GetBytes("@" + category)); }
        reply.Array(0); // Tips: none.
        WriteKeys(reply, spec.Keys);
        reply.Array(spec.Subcommands.Count);
        foreach (CommandSpec sub in spec.Subcommands.Values) { Write(reply, sub); }
    }

    private static void WriteKeys(ReplyWriter reply, ImmutableArray<KeyPlaces> all)
    {
        reply.Array(all.Length);
        foreach (KeyPlaces keys in all)
        {
            string[] flags = FlagsOf(keys);
            reply.Map(3);
            reply.Bulk("flags"u8);
            reply.Set(flags.Length);
            foreach (string flag in flags) { reply.Simple(Encoding.ASCII.GetBytes(flag)); }
            reply.Bulk("begin_search"u8);
            reply.Map(2);
            reply.Bulk("type"u8);
            reply.Bulk(keys.IsUnknown ? "unknown"u8 : keys.Keyword is null ? "index"u8 : "keyword"u8);
            reply.Bulk("spec"u8);
            if (keys.IsUnknown) { reply.Map(0); }
            else if (keys.Keyword is null)
            {
                reply.Map(1);
                reply.Bulk("index"u8);
                reply.Integer(keys.Begin);
            }
            else
            {
                reply.Map(2);
                reply.Bulk("keyword"u8);
                reply.Bulk(keys.Keyword);
                reply.Bulk("startfrom"u8);
                reply.Integer(keys.Begin);
            }

            reply.Bulk("find_keys"u8);
            reply.Map(2);
            reply.Bulk("type"u8);
            reply.Bulk(keys.IsUnknown ? "unknown"u8 : keys.IsCounted ? "keynum"u8 : "range"u8);
            reply.Bulk("spec"u8);
            if (keys.IsUnknown)
            {
                reply.Map(0);
                continue;
            }

            reply.Map(3);
            reply.Bulk(keys.IsCounted ? "keynumidx"u8 : "lastkey"u8);
            reply.Integer(keys.Last);
            reply.Bulk(keys.IsCounted ? "firstkey"u8 : "keystep"u8);
            reply.Integer(keys.IsCounted ? keys.Last + 1 : keys.Step);
            reply.Bulk(keys.IsCounted ? "keystep"u8 : "limit"u8);
            reply.Integer(keys.IsCounted ? keys.Step : keys.Limit);
        }
    }

    private static string[] FlagsOf(KeyPlaces keys) => keys.Access.Length == 0 ? ["not_key"] : [keys.Access, .. keys.Uses];

    private static void Keys(Arguments words, ReplyWriter reply, bool withFlags)
    {
        Arguments command = words.Clone();
        command.Skip(2);
        if (CommandTable.Resolve(command) is not { } spec)
        {
            reply.Error("ERR Invalid command specified");
            return;
        }

        if (!spec.Takes(command.Count))
        {
            reply.Error("ERR Invalid number of arguments specified for command");
            return;
        }

        List<(int Place, KeyPlaces Keys)> found = CommandKeys.Of(spec, command);
        if (found.Count == 0 && (spec.Flags & CommandFlags.NoMandatoryKeys) == 0)
        {
            reply.Error("ERR The command has no key arguments");
            return;
        }

        reply.Array(found.Count);
        foreach ((int place, KeyPlaces keys) in found)
        {
            if (withFlags) { reply.Array(2); }
            reply.Bulk(command[place]);
            if (!withFlags) { continue; }
            string[] flags = FlagsOf(keys);
            reply.Set(flags.Length);
            foreach (string flag in flags) { reply.Simple(Encoding.ASCII.GetBytes(flag)); }
        }
    }

    private static void List(RedisSession session, Arguments words, ReplyWriter reply)
    {
        IEnumerable<CommandSpec> specs = CommandTable.WithSubcommands;
        if (words.Count == 5 && Ascii.EqualsIgnoreCase(words[2], "FILTERBY"u8))
        {
            string value = Encoding.Latin1.GetString(words[4]);
            if (Ascii.EqualsIgnoreCase(words[3], "ACLCAT"u8)) { specs = specs.Where(spec => spec.Categories.Contains(value.ToLowerInvariant())); }
            else if (Ascii.EqualsIgnoreCase(words[3], "PATTERN"u8)) { specs = specs.Where(spec => Glob.Matches(Encoding.Latin1.GetBytes(value), Encoding.ASCII.GetBytes(spec.Name))); }
            else if (Ascii.EqualsIgnoreCase(words[3], "MODULE"u8)) { specs = []; }
            else
            {
                reply.Error("ERR syntax error");
                return;
            }
        }
        else if (words.Count > 2)
        {
            reply.Error("ERR syntax error");
            return;
        }

        CommandSpec[] all = [.. specs];
        reply.Array(all.Length);
        foreach (CommandSpec spec in all) { reply.Bulk(spec.Name); }
    }

    private static void Docs(RedisSession session, Arguments words, ReplyWriter reply)
    {
        var specs = new List<CommandSpec>();
        if (words.Count == 2) { specs.AddRange(CommandTable.All); }
        for (int i = 2; i < words.Count; i++)
        {
            if (CommandTable.Find(words[i]) is { } spec) { specs.Add(spec); }
        }

        reply.Map(specs.Count);
        foreach (CommandSpec spec in specs) { WriteDocs(reply, spec); }
    }

    private static void WriteDocs(ReplyWriter reply, CommandSpec spec)
    {
        reply.Bulk(spec.Name);
        reply.Map(spec.Subcommands.Count > 0 ? 3 : 2);
        reply.Bulk("since"u8);
        reply.Bulk(spec.Since);
        reply.Bulk("group"u8);
        reply.Bulk(spec.Group);
        if (spec.Subcommands.Count == 0) { return; }
        reply.Bulk("subcommands"u8);
        reply.Map(spec.Subcommands.Count);
        foreach (CommandSpec sub in spec.Subcommands.Values) { WriteDocs(reply, sub); }
    }
}
