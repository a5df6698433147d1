using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard;
using Quorate.Doors.Dashboard;
using Quorate.Lab.Simulation;

namespace Quorate.Lab;

/// <summary>What <c>dev</c> shows in a browser: its nodes, and the lab. Here its parts meet. It outlives the nodes that are killed.</summary>
internal sealed class LabHost : IDashboardSource, IAsyncDisposable
{
    private const string Processes = "processes";

    private readonly ImmutableArray<Place> _places;

    /// <param name="processes">The nodes of <c>dev</c>.</param>
    /// <param name="parts">Their clients.</param>
    public LabHost(ILab processes, params ImmutableArray<ILabPart> parts)
    {
        // Each lab, and each part that it has beside its nodes, stands here.
        _places =
        [
            new(Processes, processes, parts),
            new("simulation", new SimLab(), []),
        ];
        Routes =
        [
            new("lab/actions", Actions),
            new("lab/do", DoAsync) { IsAction = true },
            .. _places.SelectMany(static place => place.Routes).GroupBy(static route => route.Path).Select(same => same.First() with { Serve = request => Ask(same.Key, request) }),
        ];
    }

    /// <summary>What the page can ask for.</summary>
    public ImmutableArray<DashboardRoute> Routes { get; }

    /// <inheritdoc/>
    public JsonObject State()
    {
        JsonObject state = _places[0].Scene() ?? [];
        foreach (Place place in _places[1..])
        {
            if (place.Scene() is { } scene) { state["sim"] = scene; }
        }

        state["lab"] = new JsonObject { ["mode"] = Processes };
        return state;
    }

    /// <inheritdoc/>
    public IDisposable Watch() => new Watches([.. _places.Select(static place => place.Lab.Watch())]);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable part in _places.SelectMany(static place => place.Parts.Cast<object>().Append(place.Lab)).OfType<IAsyncDisposable>()) { await part.DisposeAsync(); }
    }

    private ValueTask<DashboardAnswer> Actions(DashboardRequest request) => new(DashboardAnswer.Json(new JsonArray([.. LabActions.All.Select(Describe)])));

    private async ValueTask<DashboardAnswer> DoAsync(DashboardRequest request)
    {
        if (Find(request) is not { Lab: var lab }) { return NoSuchLab(); }
        var problems = new List<string>();
        if (LabStep.Read(request.Body, lab.Nodes, problems) is not { } step)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems));
        }

        if (lab.CannotDo(step.Action) is { } reason) { return DashboardAnswer.Refuse(StatusCodes.Status409Conflict, reason); }
        LabOutcome outcome = await lab.DoAsync(step);
        return outcome.IsDone
            ? DashboardAnswer.Json(new JsonObject { ["done"] = outcome.Sentence })
            : DashboardAnswer.Refuse(StatusCodes.Status409Conflict, outcome.Sentence);
    }

    // Several labs may have a call of one name: the request says which is meant.
    private ValueTask<DashboardAnswer> Ask(string path, DashboardRequest request) => Find(request) is not { } place
        ? new(NoSuchLab())
        : place.Routes.FirstOrDefault(route => route.Path == path) is { } route ? route.Serve(request)
        : new(DashboardAnswer.Refuse(StatusCodes.Status409Conflict, $"{path} does not apply to '{place.Name}'."));

    private Place? Find(DashboardRequest request)
    {
        string? name = request.Body.ValueKind == JsonValueKind.Object
            ? request.Body.TryGetProperty("in", out JsonElement value) ? value.ToString() : null
            : request.Query["in"];
        return string.IsNullOrEmpty(name) ? _places[0] : _places.FirstOrDefault(place => place.Name == name);
    }

    private DashboardAnswer NoSuchLab() =>
        DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, $"'in' must be {string.Join(" or ", _places.Select(static place => place.Name))}.");

    private JsonObject Describe(LabAction action)
    {
        var json = new JsonObject { ["do"] = action.Do, ["title"] = action.Title, ["target"] = action.Target.ToString().ToLowerInvariant(), ["help"] = action.Help };
        if (action.Key is { } key) { json["key"] = key.ToString(); }
        if (action.Unit is { } unit)
        {
            json["unit"] = unit;
            json["usual"] = action.Range.Usual;
            json["least"] = action.Range.Least;
            json["most"] = action.Range.Most;
        }

        if (action.CanBeOneWay) { json["canBeOneWay"] = true; }
        var cannot = new JsonObject();
        foreach (Place place in _places)
        {
            if (place.Lab.CannotDo(action) is { } reason) { cannot[place.Name] = reason; }
        }

        if (cannot.Count > 0) { json["cannot"] = cannot; }
        return json;
    }

    private sealed record Place(string Name, ILab Lab, ImmutableArray<ILabPart> Parts)
    {
        public IEnumerable<DashboardRoute> Routes => Parts.SelectMany(static part => part.Routes).Concat(Lab.Routes);

        public JsonObject? Scene()
        {
            if (Lab.Scene() is not { } scene) { return null; }
            foreach (ILabPart part in Parts) { part.AddTo(scene); }
            return scene;
        }
    }

    private sealed class Watches(ImmutableArray<IDisposable?> all) : IDisposable
    {
        public void Dispose()
        {
            foreach (IDisposable? watch in all) { watch?.Dispose(); }
        }
    }
}
