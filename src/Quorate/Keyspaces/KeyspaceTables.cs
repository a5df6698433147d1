using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Backup;
using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary>Keyspaces as tables and JSON.</summary>
internal static class KeyspaceTables
{
    /// <summary>A line for each keyspace.</summary>
    public static void WriteList(TextWriter output, KeyspaceListResponse response)
    {
        string[][] rows =
        [
            [
                "NAME", "SHARD", "QUOTA", "SIZE", "REVISION", "KIND", "CHANGES", "SHARDS", "REPLICAS",
                "VOLUMES", "ERASURE",
            ],
            .. response.Keyspaces.Select(k => (string[])
            [
                k.Name, Number(k.Shard), k.QuotaBytes == 0 ? "-" : Table.Size(k.QuotaBytes), Table.Size(k.DbSize),
                Revision(k), Kind(k), k.Changes ? "on" : "-",
                k.Sites.Count switch { 0 => Number(Groups(k)), 1 => "1 site", int count => $"{count} sites" },
                k.Copies == 0 ? "all" : Number((ulong)k.Copies), Number((ulong)k.Volumes.Count), Erasure(k) ?? "-",
            ]),
        ];
        bool hasVolumes = response.Keyspaces.Any(static k => k.Volumes.Count > 0 || k.ErasureData > 0);
        rows = [.. rows.Select(row => hasVolumes ? row : row[..^2])];
        if (response.Keyspaces.Any(static k => k.Limits is not null))
        {
            IEnumerable<string[]> limits =
                response.Keyspaces.Select(static k => LimitOptions.Cells(LimitMessages.Read(k.Limits)));
            rows = [.. rows.Zip(limits.Prepend(LimitOptions.Titles), static (row, more) => row.Concat(more).ToArray())];
        }

        IEnumerable<string> splits = response.Keyspaces.Select(static k => AutoSplitOptions.Cell(k.AutoSplit));
        rows = [.. Table.WithColumn(rows, "AUTO-SPLIT", splits)];
        rows = Table.WithColumn(rows, "LABEL", response.Keyspaces.Select(static k => k.Label));
        Table.Write(output, Table.WithColumn(rows, "GROWTH", response.Keyspaces.Select(KeyspaceGrowth.Progress)));
    }

    /// <summary>A line for each keyspace and endpoint.</summary>
    public static void WriteStatus(TextWriter output, IEnumerable<(Uri Endpoint, KeyspaceListResponse Answer)> answers) => Table.Write(
        output,
        [
            ["NAME", "ENDPOINT", "LEADER", "TERM", "APPLIED", "REVISION", "SIZE", "QUOTA", "MEMBERS", "KIND"],
            .. answers
                .SelectMany(a => a.Answer.Keyspaces.Select((k, order) => (Keyspace: k, a.Endpoint, a.Answer.Header.MemberId, order)))
                .OrderBy(row => row.order > 0).ThenBy(row => row.Keyspace.Name, StringComparer.Ordinal)
                .Select(row => Row(row.Keyspace, row.Endpoint, row.MemberId)),
        ]);

    /// <summary>The same for programs: one object for each endpoint.</summary>
    public static JsonArray Json(IEnumerable<(Uri Endpoint, KeyspaceListResponse Answer)> answers) => new([.. answers.Select(a => new JsonObject
    {
        ["endpoint"] = a.Endpoint.OriginalString,
        ["memberId"] = Table.Hex(a.Answer.Header.MemberId),
        ["keyspaces"] = new JsonArray([.. a.Answer.Keyspaces.Select(Json)]),
    })]);

    private static JsonObject Json(KeyspaceInfo k) => new()
    {
        ["name"] = k.Name,
        ["kind"] = Kind(k),
        ["changes"] = k.Changes,
        ["groups"] = Groups(k),
        ["shard"] = k.Shard,
        ["quotaBytes"] = k.QuotaBytes,
        ["limits"] = LimitOptions.Json(LimitMessages.Read(k.Limits)),
        ["autoSplit"] = AutoSplitOptions.Json(k.AutoSplit),
        ["isHere"] = k.IsHere,
        ["leaderId"] = Table.Hex(k.Leader),
        ["raftTerm"] = k.RaftTerm,
        ["raftAppliedIndex"] = k.RaftAppliedIndex,
        ["revision"] = k.Revision,
        ["dbSize"] = k.DbSize,
        ["copies"] = k.Copies,
        ["label"] = k.Label.Length == 0 ? null : k.Label,
        ["restoring"] = k.Restoring,
        ["volumes"] = k.Volumes.Count,
        ["sites"] = k.Sites.Count,
        ["erasure"] = Erasure(k),
        ["members"] = new JsonArray([.. k.Members.Select(id => (JsonNode)Table.Hex(id))]),
    };

    private static string[] Row(KeyspaceInfo k, Uri endpoint, ulong self) => !k.IsHere
        ? [k.Name, endpoint.OriginalString, "no replica", "-", "-", "-", "-", "-", "-", Kind(k)]
        :
        [
            k.Name, endpoint.OriginalString, k.Leader == 0 ? "none" : k.Leader == self ? "yes" : "no", Number(k.RaftTerm), Number(k.RaftAppliedIndex),
            Revision(k), Table.Size(k.DbSize), k.QuotaBytes == 0 ? "-" : Table.Size(k.QuotaBytes), Number((ulong)k.Members.Count), Kind(k),
        ];

    private static string? Erasure(KeyspaceInfo k) => k.ErasureData == 0 ? null : $"{k.ErasureData}+{k.ErasureParity}";

    private static string Revision(KeyspaceInfo k) =>
        k.Restoring ? "restoring" : k.Revision == 0 ? "-" : Number((ulong)k.Revision);

    // Servers of the first release know one kind, and tell none.
    private static string Kind(KeyspaceInfo k) => k.Kind.Length == 0 ? "etcd" : k.Kind;

    private static ulong Groups(KeyspaceInfo k) => (ulong)Math.Max(1, k.Groups);

    private static string Number(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
