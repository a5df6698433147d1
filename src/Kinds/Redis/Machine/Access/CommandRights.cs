using System.Collections.Frozen;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Which commands are allowed, as rules say one after the other: <c>+@all -@dangerous +config|get +select|0</c>.</summary>
internal sealed class CommandRights
{
    private const string Unknown = "Unknown command or category name in ACL";

    // Redis has them, and rules that were written for it may name them.
    private static readonly FrozenSet<string> Absent = new[]
    {
        "cluster|addslots", "cluster|addslotsrange", "cluster|bumpepoch", "cluster|count-failure-reports", "cluster|delslots", "cluster|delslotsrange", "cluster|failover", "cluster|flushslots",
        "cluster|forget", "cluster|meet", "cluster|replicate", "cluster|reset", "cluster|saveconfig", "cluster|set-config-epoch", "cluster|setslot", "debug", "migrate", "module|help", "module|load",
        "module|loadex", "module|unload", "pfselftest", "psync", "replconf", "restore-asking", "script|debug", "slaveof", "sync",
    }.ToFrozenSet(StringComparer.Ordinal);

    private readonly bool[] _allowed = new bool[CommandTable.WithSubcommands.Length]; // By the commands' indexes.
    private readonly Dictionary<int, List<string>> _firstArguments = []; // With which a command is allowed that else is not.
    private readonly List<string> _rules = []; // Behind the one for all; none that a later one makes void.
    private bool _beginsWithAll;

    /// <summary>True if every command is allowed.</summary>
    public bool AreAll => _beginsWithAll && _rules.Count == 0;

    /// <summary>Returns an error if a rule or selector names a command or category of a higher feature level.</summary>
    public static string? ObjectionAt(int level, string rule)
    {
        string[] parts = rule is ['(', .. var selector, ')'] ? selector.Split(' ') : [rule];
        return parts.Any(part => part is ['+' or '-', .. var name] && LevelOf(name.ToLowerInvariant()) > level)
            ? Unknown
            : null;
    }

    /// <summary>True if a command is allowed.</summary>
    public bool Allow(CommandSpec spec, Arguments words)
    {
        if (_allowed[spec.Index] || (spec.Flags & CommandFlags.NoAuth) != 0) { return true; }
        if (words.Count < 2 || !_firstArguments.TryGetValue(spec.Index, out List<string>? arguments)) { return false; }
        foreach (string argument in arguments)
        {
            if (Ascii.EqualsIgnoreCase(words[1], argument)) { return true; }
        }

        return false;
    }

    /// <summary>True if a command is allowed with some arguments.</summary>
    public bool AllowAny(CommandSpec spec) => _allowed[spec.Index] || _firstArguments.ContainsKey(spec.Index);

    /// <summary>Takes a rule; else says what is wrong with it.</summary>
    /// <param name="name">Without its sign.</param>
    /// <param name="allows">True for a plus.</param>
    public string? Apply(string name, bool allows)
    {
        string lower = name.ToLowerInvariant();
        if (lower == "@all")
        {
            Array.Fill(_allowed, allows);
            _firstArguments.Clear();
            _rules.Clear();
            _beginsWithAll = allows;
            return null;
        }

        string? error = lower.StartsWith('@') ? ApplyCategory(lower[1..], allows) : ApplyCommand(lower, allows);
        if (error is not null) { return error; }
        _rules.RemoveAll(rule => rule.AsSpan(1).SequenceEqual(lower) || rule.AsSpan(1).StartsWith(lower + "|", StringComparison.Ordinal));
        _rules.Add((allows ? '+' : '-') + lower);
        return null;
    }

    /// <summary>The rules.</summary>
    public override string ToString() => string.Join(' ', _rules.Prepend(_beginsWithAll ? "+@all" : "-@all"));

    private static int? LevelOf(string name) => name.Split('|')[0] switch
    {
        ['@', .. var category] => CommandTable.WithSubcommands.Where(spec => spec.Categories.Contains(category))
            .Min(static spec => (int?)spec.Level),
        var command => Absent.Contains(command) ? null : CommandTable.Find(Encoding.Latin1.GetBytes(command))?.Level,
    };

    private string? ApplyCategory(string category, bool allows)
    {
        if (!CommandTable.Categories.Contains(category)) { return Unknown; }
        foreach (CommandSpec spec in CommandTable.WithSubcommands)
        {
            if (spec.Categories.Contains(category)) { Set(spec, allows); }
        }

        return null;
    }

    private string? ApplyCommand(string name, bool allows)
    {
        string[] parts = name.Split('|', 2);
        string? argument = parts.Length > 1 ? parts[1] : null;
        if (argument is "") { return "Syntax error"; }

        // Rules could name these before they were served, so they remain valid at every feature level.
        bool isServed = name is "sync" or "replconf" or "slaveof";
        if (!isServed && (Absent.Contains(parts[0]) || Absent.Contains(name))) { return null; }
        if (CommandTable.Find(Encoding.Latin1.GetBytes(parts[0])) is not { } spec) { return Unknown; }
        if (argument is null) { Set(spec, allows); }
        else if (spec.Subcommands.Count > 0)
        {
            string[] rest = argument.Split('|', 2);
            if (!spec.Subcommands.TryGetValue(rest[0], out CommandSpec? sub)) { return Unknown; }
            if (rest.Length > 1) { return "Allowing first-arg of a subcommand is not supported"; }
            Set(sub, allows);
        }
        else if (!allows || argument.Contains('|', StringComparison.Ordinal)) { return Unknown; }
        else if (_firstArguments.TryGetValue(spec.Index, out List<string>? arguments)) { arguments.Add(argument); }
        else { _firstArguments[spec.Index] = [argument]; }
        return null;
    }

    private void Set(CommandSpec spec, bool allows)
    {
        _allowed[spec.Index] = allows;
        _firstArguments.Remove(spec.Index);
        foreach (CommandSpec sub in spec.Subcommands.Values) { _allowed[sub.Index] = allows; }
    }
}
