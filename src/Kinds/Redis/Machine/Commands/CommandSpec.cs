using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>Runs a command: reads its arguments, reads and writes keys, writes one reply. What it refuses has changed nothing.</summary>
internal delegate void CommandHandler(Call call);

/// <summary>What a command may do, and where it may be used. In brackets: the letter in the table.</summary>
[Flags]
public enum CommandFlags
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>Writes (w).</summary>
    Write = 1 << 0,

    /// <summary>Only reads keys (r).</summary>
    ReadOnly = 1 << 1,

    /// <summary>Takes space: refused when there is none (m).</summary>
    DenyOom = 1 << 2,

    /// <summary>For who runs the server (a).</summary>
    Admin = 1 << 3,

    /// <summary>About channels (p).</summary>
    PubSub = 1 << 4,

    /// <summary>Not from scripts (s).</summary>
    NoScript = 1 << 5,

    /// <summary>While loading (l).</summary>
    Loading = 1 << 6,

    /// <summary>While the data may be old (t).</summary>
    Stale = 1 << 7,

    /// <summary>Takes constant or logarithmic time (F).</summary>
    Fast = 1 << 8,

    /// <summary>May wait for a key (b).</summary>
    Blocking = 1 << 9,

    /// <summary>Its keys are not told by their place alone (v).</summary>
    MovableKeys = 1 << 10,

    /// <summary>Without authentication (A).</summary>
    NoAuth = 1 << 11,

    /// <summary>Not within MULTI (X).</summary>
    NoMulti = 1 << 12,

    /// <summary>While a script runs too long (B).</summary>
    AllowBusy = 1 << 13,

    /// <summary>May have no keys (o).</summary>
    NoMandatoryKeys = 1 << 14,

    /// <summary>Not in MONITOR (M).</summary>
    SkipMonitor = 1 << 15,

    /// <summary>Not in SLOWLOG (L).</summary>
    SkipSlowLog = 1 << 16,

    /// <summary>While a slot is imported (k).</summary>
    Asking = 1 << 17,

    /// <summary>Not while loading in the background (y).</summary>
    NoAsyncLoading = 1 << 18,
}

/// <summary>A line of the table of commands: all that is to be known of one.</summary>
public sealed class CommandSpec
{
    private const string Letters = "wrmapsltFbvAXBoMLky";

    /// <summary>Writes a line of the table.</summary>
    /// <param name="name">In lower case; <c>config|get</c> for a subcommand.</param>
    /// <param name="arity">How many words, with the name; negative: at least.</param>
    /// <param name="flags">Letters of <see cref="CommandFlags"/>.</param>
    /// <param name="legacyKeys">First, last and step of the keys, as clients of the first hour ask for them.</param>
    /// <param name="keys">Where its keys are; see <see cref="KeyPlaces"/>.</param>
    /// <param name="since">The version of Redis that had it first.</param>
    /// <param name="categories">For access control.</param>
    /// <param name="handler">Runs it in the machine; null: the door answers it.</param>
    internal CommandSpec(string name, int arity, string flags, string legacyKeys, string keys, string since, string categories, CommandHandler? handler = null)
    {
        Name = name;
        IsSubcommand = name.Contains('|', StringComparison.Ordinal);
        Arity = arity;
        foreach (char letter in flags) { Flags |= (CommandFlags)(1 << Letters.IndexOf(letter, StringComparison.Ordinal)); }
        int[] legacy = [.. legacyKeys.Split(',').Select(static part => int.Parse(part, System.Globalization.CultureInfo.InvariantCulture))];
        (FirstKey, LastKey, KeyStep) = (legacy[0], legacy[1], legacy[2]);
        Keys = KeyPlaces.Parse(keys);
        MayCrossSlots = Keys is not ([] or [{ Keyword: null, IsCounted: false, Last: 0 }]);
        Since = since;
        Categories = [.. categories.Split(' ')];
        Handler = handler;
        ScopeFromWords = AtomicScope.ScopeFromWords(name);
        Length = CommandLengths.OfName(this);
    }

    /// <summary>In lower case; a subcommand's is <c>config|get</c>.</summary>
    public string Name { get; }

    /// <summary>True if it is a part of another command.</summary>
    public bool IsSubcommand { get; }

    /// <summary>How many words, with the name; negative: at least.</summary>
    public int Arity { get; }

    /// <summary>What it may do.</summary>
    public CommandFlags Flags { get; }

    /// <summary>How a session must treat it.</summary>
    public CommandTraits Traits { get; internal set; }

    /// <summary>Index of the first key; 0: none.</summary>
    public int FirstKey { get; }

    /// <summary>Index of the last key; negative: from the end.</summary>
    public int LastKey { get; }

    /// <summary>Words from one key to the next.</summary>
    public int KeyStep { get; }

    /// <summary>Where its keys are.</summary>
    public ImmutableArray<KeyPlaces> Keys { get; }

    /// <summary>True if it can have more than one key.</summary>
    public bool MayCrossSlots { get; }

    /// <summary>The version of Redis that had it first.</summary>
    public string Since { get; }

    /// <summary>The feature level below which the command is unknown, as it is to the members of that level.</summary>
    public int Level { get; internal set; }

    /// <summary>Its categories for access control, without the @.</summary>
    public ImmutableArray<string> Categories { get; }

    /// <summary>Its place among all commands and subcommands, for who counts them.</summary>
    public int Index { get; internal set; }

    /// <summary>How it is done in a keyspace with several groups.</summary>
    public SpreadForm Spread { get; internal set; }

    /// <summary>Its group in the documentation, such as <c>sorted-set</c>.</summary>
    public string Group { get; internal set; } = "";

    /// <summary>Subcommands by name, if this is their container.</summary>
    public IReadOnlyDictionary<string, CommandSpec> Subcommands { get; internal set; } = ImmutableSortedDictionary<string, CommandSpec>.Empty;

    /// <summary>True if the machine runs it: in the log if it writes, else in a view.</summary>
    public bool IsOfMachine => Handler is not null;

    /// <summary>True if it only reads keys.</summary>
    public bool IsReadOnly => (Flags & CommandFlags.ReadOnly) != 0;

    /// <inheritdoc cref="CommandTraits.Polls"/>
    public bool IsPoll => HasAny(CommandTraits.Polls);

    /// <summary>True if it may be a <see cref="RidingRead"/>. Fast reads ride with writes without a budget.</summary>
    public bool RidesUnderBudget => (Flags & (CommandFlags.ReadOnly | CommandFlags.Fast)) == CommandFlags.ReadOnly
        && (!Keys.IsEmpty || Spread == SpreadForm.Any) && !HasAny(CommandTraits.Scripting | CommandTraits.ReadsClock);

    internal CommandHandler? Handler { get; }

    /// <summary>Runs it in a script if it has no <see cref="Handler"/>.</summary>
    internal CommandHandler? ScriptHandler { get; set; }

    /// <summary>With at least this many words, the command runs in an <see cref="AtomicScope"/>.</summary>
    internal int ScopeFromWords { get; }

    /// <summary>How long it can take if it has few words.</summary>
    internal CommandLength Length { get; }

    /// <summary>True if it has at least one of these traits.</summary>
    public bool HasAny(CommandTraits traits) => (Traits & traits) != 0;

    /// <summary>True if a command may have so many words.</summary>
    public bool Takes(int words) => Arity >= 0 ? words == Arity : words >= -Arity;
}
