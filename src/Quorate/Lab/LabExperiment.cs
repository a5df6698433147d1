using System.Collections.Immutable;
using Quorate.Lab.Processes;

namespace Quorate.Lab;

/// <summary>A part of the lab that a kind supplies.</summary>
/// <param name="Scheme">The protocol of its clients.</param>
/// <param name="Keyspaces">Its keyspaces, for each of which every member has a port. They need not exist.</param>
/// <param name="Open">Creates the part while the cluster starts.</param>
internal sealed record LabExperiment(
    string Scheme, ImmutableArray<string> Keyspaces, Func<DevCluster, ProcessLab, ILabPart> Open);
