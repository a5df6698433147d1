using System.Collections.Immutable;
using System.Text.Json;
using Quorate.Doors.Dashboard;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>The settings of one comparison. Its time is counted in ticks since the load began.</summary>
/// <param name="Members">The names of all members. Each has a site.</param>
/// <param name="Isolated">The member that the partition cuts off.</param>
/// <param name="Write">W of the available keyspace.</param>
/// <param name="Read">R of the available keyspace.</param>
/// <param name="Seconds">How long the partition lasts.</param>
internal sealed record CapPlan(ImmutableArray<string> Members, string Isolated, int Write, int Read, int Seconds)
{
    public const int TicksPerSecond = 10;
    public const int CutTick = 2 * TicksPerSecond;
    public const int MaxSeconds = 30;

    public static readonly TimeSpan Tick = TimeSpan.FromSeconds(1) / TicksPerSecond;

    public int HealTick => CutTick + (Seconds * TicksPerSecond);

    public int EndTick => HealTick + (4 * TicksPerSecond);

    /// <summary>Returns null if a field is missing or out of range.</summary>
    public static CapPlan? Parse(JsonElement fields, ImmutableArray<string> members)
    {
        return RequestBody.Text(fields, "isolate") is { } isolated && members.Contains(isolated)
            && Count("write", members.Length) is { } write && Count("read", members.Length) is { } read
            && Count("seconds", MaxSeconds) is { } seconds
                ? new(members, isolated, write, read, seconds)
                : null;

        int? Count(string name, int max) =>
            fields.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.Number
            && value.TryGetInt32(out int count) && count >= 1 && count <= max ? count : null;
    }
}
