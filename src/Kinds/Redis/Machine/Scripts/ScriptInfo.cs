using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>INFO in a script: the sections and fields that follow from the replicated state.</summary>
internal static class ScriptInfo
{
    private const string AcrossSlots = "a transaction across slots sees only its own keys";

    private static readonly string[] Sections =
    [
        "Server", "Clients", "Memory", "Persistence", "Stats", "Replication", "CPU", "Commandstats", "Errorstats",
        "Latencystats", "Cluster", "Keyspace",
    ];

    /// <summary>Answers INFO. A section that a script cannot read is left out, or refused if it is named.</summary>
    public static void Answer(Call call)
    {
        bool isAll = call.Count == 1 || Names(call, "all") || Names(call, "default") || Names(call, "everything");
        var text = new StringBuilder();
        foreach (string section in Sections)
        {
            bool isNamed = Names(call, section);
            string? objection = ObjectionTo(section, call);
            if (isNamed && objection is not null)
            {
                call.Refuse($"ERR INFO {section.ToLowerInvariant()} is not allowed from script: {objection}");
                return;
            }

            if (objection is not null || !(isAll || isNamed)) { continue; }
            text.Append(text.Length > 0 ? "\r\n# " : "# ").Append(section).Append("\r\n");
            foreach (FormattableString line in Lines(section, call.Data))
            {
                text.Append(line.ToString(CultureInfo.InvariantCulture)).Append("\r\n");
            }
        }

        call.Data.Cost += (long)call.Count * Dataset.CostOfLook;
        call.Reply.Verbatim("txt"u8, Encoding.ASCII.GetBytes(text.ToString()));
    }

    private static bool Names(Call call, string section)
    {
        for (int i = 1; i < call.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(call[i], section)) { return true; }
        }

        return false;
    }

    private static string? ObjectionTo(string section, Call call) => section switch
    {
        "Server" or "Persistence" or "Replication" or "Cluster" => null,
        "Memory" or "Keyspace" when call.Runner.IsAcrossSlots => AcrossSlots,
        "Keyspace" when call.Data.Head.IsSharded => "the script runs in one shard, which has only a part of the keys",
        "Memory" or "Keyspace" => null,
        _ => ScriptServerCommands.OfOneMember,
    };

    private static IEnumerable<FormattableString> Lines(string section, Dataset data) => section switch
    {
        "Server" =>
        [
            $"redis_version:{RedisVersion.At(data.Level)}", $"redis_mode:standalone", $"arch_bits:64",
            $"server_time_usec:{data.UnixTime * 1000}",
        ],
        "Memory" =>
        [
            $"used_memory:{LimitOf(data)?.Used ?? 0}", $"maxmemory:{LimitOf(data)?.Share ?? 0}",
            $"maxmemory_policy:{MemoryLimit.NameOf(LimitOf(data)?.Policy ?? EvictionPolicy.NoEviction)}",
        ],
        "Persistence" => [$"loading:0", $"rdb_last_save_time:{data.UnixTime / 1000}", $"aof_enabled:1"],
        "Replication" => [$"role:master", $"connected_slaves:0"],
        "Cluster" => [$"cluster_enabled:0"],
        _ => Databases(data.AllShards()[0]),
    };

    private static IEnumerable<FormattableString> Databases(StateHead head)
    {
        for (int i = 0; i < StateHead.Databases; i++)
        {
            if (head[i].Keys > 0) { yield return $"db{i}:keys={head[i].Keys},expires={head[i].Expiring},avg_ttl=0"; }
        }
    }

    private static MemoryLimit? LimitOf(Dataset data) => data.Draft is null ? data.Limit : MemoryLimit.Read(data.Store);
}
