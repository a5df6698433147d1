using System.Text.Json.Nodes;
using Quorate.Checking.Disk;
using Quorate.Checking.Live;
using Quorate.Core;

namespace Quorate.Simulation.Lab;

/// <summary>
/// A run of the lab: a cluster, its clients and their verdict. It begins when there is a leader; times are microseconds since then. It depends on its settings and on
/// what is done to it between two moments, so a live run and its file are the same, event by event. For one thread, but for the verdict.
/// </summary>
public sealed class LabRun : IDisposable
{
    private static readonly TimeSpan SetUpWithin = TimeSpan.FromMinutes(2);

    private readonly long _began;
    private readonly Func<IReadOnlyList<LoadFault>> _faults;
    private readonly LabClients _clients;
    private readonly LabLocks? _locks;

    /// <param name="settings">What it begins with.</param>
    /// <param name="faults">Tells what was done to the nodes so far, for pictures and histories.</param>
    /// <param name="observer">Looks on, if given.</param>
    /// <param name="trace">Gets all that happens, if given.</param>
    public LabRun(LabSettings settings, Func<IReadOnlyList<LoadFault>> faults, SimObserver? observer = null, TextWriter? trace = null)
    {
        Cluster = SimCluster.Start(settings.Seed, settings.ToOptions(), trace is null ? null : new SimTrace(trace), observer);
        Cluster.RunUntil(static cluster => cluster.LeaderOf(ShardId.First) is not null, SetUpWithin);
        Cluster.RunTo(_began = Cluster.Now + 1);
        if (settings.Models.Contains(LabModel.DisksThatOnlySay)) { WriteBack(); }
        _faults = faults;
        Verdict = new LiveChecker(faults);
        _clients = new LabClients(Cluster, _began, Verdict, settings);
        _locks = settings.ToLocks(Cluster) is { } service ? new LabLocks(Cluster, _began, service) : null;
    }

    /// <summary>The nodes, links, disks and clocks: to be changed by <see cref="Do"/> only.</summary>
    public SimCluster Cluster { get; }

    /// <summary>Judges what the clients are told.</summary>
    public LiveChecker Verdict { get; }

    /// <summary>The load as it is now.</summary>
    public LoadSettings Load => _clients.Settings;

    /// <summary>Now.</summary>
    public long Now => Cluster.Now - _began;

    /// <summary>When it began, as the cluster counts, which an observer hears.</summary>
    public long Began => _began;

    /// <summary>A promise broke.</summary>
    public bool IsViolated => Verdict.IsViolated || _locks is { IsViolated: true };

    /// <summary>The verdict in a few words, of the locks too.</summary>
    public string Sentence => _locks is null ? Verdict.Summary : _locks.IsViolated ? _locks.Sentence : Verdict.IsViolated ? Verdict.Summary : $"{Verdict.Summary}; {_locks.Sentence}";

    /// <summary>Adds the members <c>load</c>, <c>verdict</c> and <c>locks</c> to a scene of the dashboard.</summary>
    public void AddTo(JsonObject scene)
    {
        Verdict.AddTo(scene, Load, Now);
        if (Verdict.IsViolated) { return; }
        if (_locks is null) { return; }
        scene["locks"] = _locks.ToJson();
        JsonObject verdict = scene["verdict"] as JsonObject ?? new JsonObject { ["kind"] = "legal", ["operations"] = 0, ["unknown"] = 0 };
        scene["verdict"] = verdict;
        verdict["text"] = Sentence;
        if (_locks.Picture(_faults()) is { } picture) { (verdict["kind"], verdict["picture"]) = ("violated", picture); }
    }

    /// <summary>The member <c>verdict</c> alone.</summary>
    public JsonObject VerdictJson()
    {
        var scene = new JsonObject();
        AddTo(scene);
        return scene["verdict"]?.DeepClone().AsObject() ?? new JsonObject { ["kind"] = "legal", ["text"] = Sentence, ["operations"] = 0 };
    }

    /// <summary>The end of a run: the clients stop, all is mended, and what they wrote is read once more.</summary>
    /// <param name="within">Simulated microseconds for it.</param>
    public void ReadAllAgain(long within)
    {
        ChangeLoad(Load with { IsOn = false }, isNew: false);
        Mend();
        for (long until = Now + within; _clients.IsReadingAgain && Now < until;) { RunTo(Now + 1_000_000); }
    }

    /// <summary>Plans what is done at moments to come, and before all else that happens then.</summary>
    /// <param name="steps">Microseconds since the run began, and what is done.</param>
    public void Plan(IEnumerable<(long At, Action<LabRun> Do)> steps) =>
        new Steps([.. steps.Select(step => new SimStep(_began + step.At, _ => step.Do(this)))]).Start(Cluster, new Prng(0), long.MaxValue);

    /// <summary>Runs all events before a moment.</summary>
    public void RunTo(long micros) => Cluster.RunTo(_began + micros);

    /// <summary>Runs until something has happened, and to the end of that moment; or to a moment, if it does not happen before.</summary>
    public void RunToNext(Func<bool> hasHappened, long latest) => Cluster.RunToNext(hasHappened, _began + latest);

    /// <summary>Does something to the cluster now.</summary>
    public void Do(Action<SimCluster> step) => Cluster.Do(step);

    /// <summary>The clients do something else from now on.</summary>
    /// <param name="settings">What.</param>
    /// <param name="isNew">With other keys: nothing is asked any more about those so far.</param>
    public void ChangeLoad(LoadSettings settings, bool isNew) => Cluster.Do(_ => _clients.Change(settings, isNew));

    /// <summary>What a node answers is lost, or is not any more.</summary>
    public void LoseAnswers(int node, bool areLost) => Cluster.Do(_ => _clients.LoseAnswers(node, areLost));

    /// <summary>Whether it is.</summary>
    public bool LosesAnswers(int node) => _clients.LosesAnswers(node);

    /// <summary>All nodes lose their power, and start again a second later.</summary>
    public void CutAllPower() => Cluster.Do(cluster =>
    {
        foreach (SimNode node in cluster.Nodes)
        {
            node.Crash(SimCrash.LoseUnsynced);
            cluster.After(1_000_000, node.Start);
        }
    });

    /// <summary>All links, disks and clocks are whole again, paused nodes go on and dead ones start; then all keys of the last minutes are read once more.</summary>
    public void Mend() => Cluster.Do(cluster =>
    {
        cluster.Heal();
        foreach (SimNode node in cluster.Nodes)
        {
            node.Clock.OffsetMillis = 0;
            _clients.LoseAnswers(node.Index, areLost: false);
        }

        _clients.ReadAgain();
    });

    // All disks at the same moment: what a power cut of all leaves is a state that the cluster once had.
    private void WriteBack()
    {
        foreach (SimNode node in Cluster.Nodes)
        {
            node.Disk.IgnoresSyncs = true;
            node.Disk.WriteBack();
        }

        Cluster.After(1_000_000, WriteBack);
    }

    /// <inheritdoc/>
    public void Dispose() => Cluster.Dispose();
}
