using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>What a <see cref="Trial"/> can use.</summary>
/// <param name="Cluster">The processes.</param>
/// <param name="Nodes">The members' etcd endpoints.</param>
/// <param name="CallAsync">Calls a route of the dashboard, with its path, its request and an optional upload.</param>
internal sealed record TrialLab(
    DevCluster Cluster, ImmutableArray<Uri> Nodes,
    Func<string, JsonObject, Stream?, ValueTask<DashboardAnswer>> CallAsync);
