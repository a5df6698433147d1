using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;

namespace Quorate.Lab;

/// <summary>A cluster that people may break: real processes, or a simulation. The page knows both only by this.</summary>
internal interface ILab
{
    /// <summary>Names of the nodes.</summary>
    ImmutableArray<string> Nodes { get; }

    /// <summary>What the page can ask of it beside steps; <see cref="LabHost"/> finds the lab that is meant.</summary>
    ImmutableArray<DashboardRoute> Routes => [];

    /// <summary>Says why this lab cannot do an action, or null if it can.</summary>
    string? CannotDo(LabAction action);

    /// <summary>Does a step now, whatever moment it names.</summary>
    /// <returns>What was done, for the list of events: <c>n2 killed</c>; or why nothing was.</returns>
    Task<LabOutcome> DoAsync(LabStep step);

    /// <summary>What the page shows of it: a scene (`Dashboard.md`), a new one each time; null while there is nothing.</summary>
    JsonObject? Scene();

    /// <summary>Somebody looks, until the result is disposed of.</summary>
    IDisposable? Watch() => null;
}

/// <summary>What a lab has beside its nodes, as load and its verdict. Disposed of with the lab, if it can be.</summary>
internal interface ILabPart
{
    /// <summary>What the page can ask of it.</summary>
    ImmutableArray<DashboardRoute> Routes { get; }

    /// <summary>Adds what it knows to the lab's scene.</summary>
    void AddTo(JsonObject scene);
}

/// <summary>What came of a step.</summary>
/// <param name="IsDone">It was done.</param>
/// <param name="Sentence">What happened, or why nothing did.</param>
internal readonly record struct LabOutcome(bool IsDone, string Sentence);
