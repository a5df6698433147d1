using Quorate.Doors.Shards;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The first byte of a request to another member. Those from 64 on are a <see cref="MemberQuery"/>.</summary>
internal enum QueryCode : byte
{
    /// <summary>Runs a log command; see <see cref="CommandQuery"/>.</summary>
    Run = ShardClient.Propose,

    /// <summary>Runs a blocking command; see <see cref="WaitQuery"/>.</summary>
    Wait = 2,

    /// <summary>Finds the last changes of keys; see <see cref="KeysQuery"/>.</summary>
    Watch = 3,

    /// <summary>Resolves <c>$</c> in an XREAD; see <see cref="KeysQuery"/>.</summary>
    Resolve = 4,

    /// <summary>Counts keys and bytes; see <see cref="CountQuery"/>.</summary>
    Count = 5,

    /// <summary><see cref="Wait"/> for a client that CLIENT UNBLOCK can find.</summary>
    WaitAsClient = 6,

    /// <summary>Fetches the values of keys; see <see cref="KeyExport"/>.</summary>
    Export = 7,

    /// <summary>Fetches rows for a draft; see <see cref="RowFetch"/>.</summary>
    Rows = 8,

    /// <summary>Checks whether what a draft has read still holds; see <see cref="ReadCheck"/>.</summary>
    Confirm = 9,

    /// <summary>Runs jobs on busy keys; see <see cref="TurnQuery"/>.</summary>
    Turn = 12,

    /// <summary>Announces an attempt to commit such jobs; see <see cref="TurnQuery"/>.</summary>
    Notice = 13,

    /// <summary>Reads a page of a large collection; see <see cref="StagedCopy"/>.</summary>
    Page = 20,

    /// <summary>Reads the messages that wait in a shard; see <see cref="OutboxQuery"/>.</summary>
    Outbox = 32,

    /// <summary><see cref="Run"/> with the client's address; see <see cref="ScriptQuery"/>.</summary>
    RunScripts = 41,

    /// <summary>
    /// Runs a member's part of a client's command: member u64 | client id varint | user text | the user's
    /// <see cref="AccessUser.Made"/> varuint | <see cref="SessionAccess.IsNew"/> u8 | words.
    /// </summary>
    Command = 64,

    /// <summary>Asks whether a client is connected. The body is as above, with the id of that client.</summary>
    FindClient = 65,

    /// <summary>Has the member read the settings and users again.</summary>
    Refresh = 66,

    /// <summary>Asks for the messages of shards: member u64 | shards, varuint each.</summary>
    Subscribe = 67,

    /// <summary>Delivers the items of a feed; see <see cref="MemberFeeds"/>.</summary>
    Feed = 68,

    /// <summary>Asks for the member's <see cref="SentinelMember"/>. The body is a URL scheme.</summary>
    Addresses = 69,

    /// <summary>Asks for the changed keys of shards; see <see cref="ChangeSenders"/>.</summary>
    Changes = 70,

    /// <summary>Has the member store the address of its port for cluster clients now.</summary>
    PublishAddress = 71,

    /// <summary>Asks when a client host has last fetched the slot map; see <see cref="MapFetches"/>.</summary>
    MapFetch = 72,
}
