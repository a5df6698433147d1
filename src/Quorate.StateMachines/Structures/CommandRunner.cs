using Quorate.Core;

namespace Quorate.StateMachines.Structures;

/// <summary>Runs commands one after the other over the same data. The log's turn, a view and a script do it alike.</summary>
/// <param name="data">What they read and write.</param>
/// <param name="seed">For choices of chance: of an entry the same on every replica.</param>
/// <param name="scripts">Runs scripts; null where none come.</param>
internal sealed class CommandRunner(Dataset data, ulong seed, ScriptHost? scripts = null)
{
    private const int MostLoggedBytes = 128 * 1024 * 1024;
    private const int MostDenials = 128; // As many as ACL LOG keeps.

    private Prng? _random;
    private int _slot = CommandSlot.None; // In a spread keyspace: of the keys of the last command that is no script's. A script has to keep to it.

    /// <summary>What the commands read and write.</summary>
    public Dataset Data => data;

    /// <summary>Random numbers for all commands of this runner.</summary>
    public Prng Random => _random ??= new Prng(seed);

    /// <summary>Begins anew over data that were opened anew.</summary>
    public void Renew(ulong newSeed, AccessUser? user)
    {
        User = user;
        Denials.Clear();
        seed = newSeed;
        _random = null;
    }

    /// <summary>Instructions that all scripts of this runner may still execute.</summary>
    public long ScriptSteps { get; set; } = 100_000_000;

    /// <summary>Where the commands stand.</summary>
    public CommandContext Context { get; set; }

    /// <summary>True within a transaction or a script.</summary>
    public bool IsNested => Context != CommandContext.Single;

    /// <summary>The user whose rights count; null if he may do everything.</summary>
    public AccessUser? User { get; set; }

    /// <summary>What he was refused, for ACL LOG.</summary>
    public List<AccessDenial> Denials { get; } = [];

    /// <summary>False if nobody on this node waits for the replies: then none is made that is longer than what is remembered of it.</summary>
    public bool IsAwaited { get; set; } = true;

    /// <summary>True since a command that writes was done, and its reply had no room: no error may say so, since it would be taken for a refusal.</summary>
    public bool HasCut { get; private set; }

    /// <summary>Hears of the commands of scripts; null: nobody.</summary>
    public IChangeListener? Monitor { get; init; }

    /// <summary>True since a script has read keys.</summary>
    public bool HasRead { get; set; }

    /// <summary>Up to which length the replies may grow.</summary>
    public long MostReplyBytes { get; init; } = MostLoggedBytes;

    /// <summary>Runs scripts.</summary>
    public ScriptHost Scripts => scripts ?? throw new InvariantException("a script has come where none can run");

    /// <summary>Runs a command and writes its reply, or why it is refused.</summary>
    public void Run(Arguments words, ReplyWriter reply)
    {
        if (CommandTable.Find(words, reply) is { } spec) { Run(words, spec, reply); }
    }

    /// <summary>False if the keyspace is a cache that is full, and nothing in it may go.</summary>
    public bool HasRoom() => data.Limit is not { IsExceeded: true } limit || !data.CanWrite || Eviction.TryMakeRoom(data, limit, Random);

    /// <summary>Runs a command whose line is known.</summary>
    public void Run(Arguments words, CommandSpec spec, ReplyWriter reply)
    {
        if (spec.Handler is not { } handler)
        {
            reply.Error($"ERR '{spec.Name}' is answered by the connection, not here");
            return;
        }

        if (User?.Judge(spec, words) is { } denial)
        {
            denial = denial with { Context = Context };
            if (Denials.Count < MostDenials) { Denials.Add(denial); }
            reply.Error(denial.Error);
            return;
        }

        if (data.Head.IsSpread && SlotObjection(words, spec) is { } objection)
        {
            reply.Error(objection);
            return;
        }

        if ((spec.Flags & CommandFlags.DenyOom) != 0 && !HasRoom())
        {
            reply.Error(Errors.OutOfMemory);
            return;
        }

        reply.IsLegacy = data.IsLegacy;
        data.Begin();
        int begin = reply.Bytes.Length;
        reply.Allow(!IsAwaited ? begin + CommittedCommand.ShortReplyBytes : MostReplyBytes);
        handler(new Call(data, reply) { Words = words, Spec = spec, Runner = this });
        HasCut |= reply.IsOverfull && !(spec.IsReadOnly && IsAwaited);
        if (reply.IsOverfull) { reply.Replace(begin, "ERR the reply is too large: ask for a part of it"); }
        else { reply.Allow(long.MaxValue); }
    }

    // A door may have an old idea of who has which keys. Here, in the log's turn, there is but one.
    private string? SlotObjection(Arguments words, CommandSpec spec)
    {
        int slot = CommandSlot.Of(spec, words);
        if (slot == CommandSlot.None && IsNested && spec.Spread != SpreadForm.Whole) { return CommandSlot.AboutAll(spec); }
        if (Context == CommandContext.Script)
        {
            return slot == CommandSlot.None || slot == _slot ? null : throw new ScriptStoppedException($"CROSSSLOT {Errors.ScriptCrossed}");
        }

        _slot = slot;
        return slot == CommandSlot.Several ? CommandSlot.Crossed : slot == CommandSlot.None || data.Head.Slots.Contains(slot) ? null : CommandSlot.Elsewhere;
    }
}
