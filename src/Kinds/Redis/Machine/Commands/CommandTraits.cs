namespace Quorate.Redis.Machine;

/// <summary>How a session must treat a command. Unlike <see cref="CommandFlags"/>, clients never see these.</summary>
[Flags]
public enum CommandTraits
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>Runs or manages scripts and functions.</summary>
    Scripting = 1 << 0,

    /// <summary>Subscribes or unsubscribes.</summary>
    ChangesSubscriptions = 1 << 1,

    /// <summary>A RESP2 client may send it while it has subscriptions.</summary>
    AllowedWhileSubscribed = 1 << 2,

    /// <summary>Runs at once, even after MULTI.</summary>
    NeverQueued = 1 << 3,

    /// <summary>Changes users, which every member must reload before the reply.</summary>
    ChangesUsers = 1 << 4,

    /// <summary>Changes settings, which every member must reload before the reply.</summary>
    ChangesSettings = 1 << 5,

    /// <summary>Publishes a message.</summary>
    Publishes = 1 << 6,

    /// <summary>Its message goes to a shard channel.</summary>
    ToShardChannel = 1 << 7,

    /// <summary>Is not flagged as a write, but CLIENT PAUSE WRITE holds it back, since Redis replicates it.</summary>
    PausedAsWrite = 1 << 8,

    /// <summary>Runs while clients are paused.</summary>
    EndsPause = 1 << 9,

    /// <summary>Only reads unless it has the option STORE.</summary>
    WritesOnlyWithStore = 1 << 10,

    /// <summary>Reports a duration. A view of one member alone has no clock for that.</summary>
    ReadsClock = 1 << 11,

    /// <summary>Counts as a use of its keys in spite of CLIENT NO-TOUCH.</summary>
    AlwaysTouches = 1 << 12,

    /// <summary>Takes <c>$</c> for a stream's last id, which must be resolved once, before the command waits.</summary>
    TakesLastId = 1 << 13,

    /// <summary>Lists or counts keys. At a cluster port, it covers only the slots of one master.</summary>
    ListsKeys = 1 << 14,

    /// <summary>Takes something if it is there, and otherwise changes nothing, so that a view can answer it.</summary>
    Polls = 1 << 15,

    /// <summary>Empties or swaps whole databases.</summary>
    ReplacesDatabases = 1 << 16,
}

/// <summary>Says which commands have which <see cref="CommandTraits"/>.</summary>
internal static class CommandTraitTable
{
    public static CommandTraits Of(string name, string group) => name switch
    {
        "subscribe" or "psubscribe" or "ssubscribe" or "unsubscribe" or "punsubscribe" or "sunsubscribe" =>
            CommandTraits.ChangesSubscriptions | CommandTraits.AllowedWhileSubscribed,
        "ping" => CommandTraits.AllowedWhileSubscribed,
        "quit" or "reset" => CommandTraits.AllowedWhileSubscribed | CommandTraits.NeverQueued,
        "multi" or "exec" or "discard" or "watch" => CommandTraits.NeverQueued,
        "acl|setuser" or "acl|deluser" => CommandTraits.ChangesUsers,
        "config|set" => CommandTraits.ChangesSettings,
        "publish" => CommandTraits.Publishes | CommandTraits.PausedAsWrite,
        "spublish" => CommandTraits.Publishes | CommandTraits.PausedAsWrite | CommandTraits.ToShardChannel,
        "flushall" or "flushdb" or "swapdb" => CommandTraits.ReplacesDatabases,
        "pfcount" => CommandTraits.PausedAsWrite,
        "client|unpause" => CommandTraits.EndsPause,
        "sort" => CommandTraits.WritesOnlyWithStore,
        "httl" or "hpttl" or "xpending" or "xinfo|consumers" or "xinfo|stream" => CommandTraits.ReadsClock,
        "touch" => CommandTraits.AlwaysTouches,
        "dbsize" or "keys" or "scan" => CommandTraits.ListsKeys,
        "xread" => CommandTraits.TakesLastId,
        "lpop" or "rpop" or "lmove" or "rpoplpush" or "lmpop" or "blpop" or "brpop" or "blmove" or "brpoplpush"
            or "blmpop" or "zpopmin" or "zpopmax" or "zmpop" or "bzpopmin" or "bzpopmax" or "bzmpop" or "spop"
            or "getdel" or "xreadgroup" or "xautoclaim" => CommandTraits.Polls,
        _ => group == "scripting" ? CommandTraits.Scripting : CommandTraits.None,
    };
}
