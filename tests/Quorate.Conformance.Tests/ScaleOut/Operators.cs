using Quorate.Conformance.Tests.Faults;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>Two who do not talk to each other: one adds, empties and removes members, the other one pulls plugs. The seed decides whom they choose, and in which order.</summary>
internal sealed class Operators(SevenNodes cluster, Journal journal, int seed)
{
    private const int MostDown = 2000; // Milliseconds until a member is started again.
    private const int LeastPause = 500;
    private const int MostPause = 4000;

    private readonly Lock _plugs = new(); // Held while a member is down: none is removed meanwhile.
    private readonly List<ServerProcess> _holders = [.. cluster.Holders];
    private readonly List<long> _kills = [];

    /// <summary>When members were killed, by the journal's clock.</summary>
    public IReadOnlyList<long> Kills => _kills;

    /// <summary>Goes on until it is enough, and at least until one member was added, one emptied and removed, and one killed.</summary>
    public async Task RunAsync(Func<bool> isEnough)
    {
        using var end = new CancellationTokenSource();
        Task pulling = Task.Run(() => PullPlugs(end.Token), CancellationToken.None);
        try
        {
            await Task.Run(() => Change(isEnough, pulling), CancellationToken.None);
        }
        finally
        {
            await end.CancelAsync();
            await pulling;
        }
    }

    private void Change(Func<bool> isEnough, Task pulling)
    {
        var random = new Random(seed);
        do
        {
            Action<Random>[] steps = [_ => Grow(), Shrink];
            random.Shuffle(steps);
            foreach (Action<Random> step in steps) { step(random); }
        }
        while (!isEnough() && !pulling.IsCompleted);
    }

    private void Grow()
    {
        journal.Fault("join", "");
        ServerProcess joined = cluster.Join();
        lock (_plugs) { _holders.Add(joined); }
        journal.Fault("joined", joined.Name);
    }

    private void Shrink(Random random)
    {
        ServerProcess leaving;
        lock (_plugs) { leaving = _holders[random.Next(_holders.Count)]; }
        journal.Fault("drain", leaving.Name);
        cluster.Drain(leaving);
        lock (_plugs)
        {
            journal.Fault("remove", leaving.Name);
            cluster.Remove(leaving);
            _holders.Remove(leaving);
        }

        journal.Fault("removed", leaving.Name);
    }

    private void PullPlugs(CancellationToken end)
    {
        var random = new Random(~seed);
        do
        {
            PlacementStatusResponse status = cluster.WaitUntilSound();
            lock (_plugs)
            {
                // Who leads something, in two of three cases: that is what hurts most.
                ServerProcess[] leaders = [.. _holders.Where(holder => status.Members.Any(member => member.Name == holder.Name && member.Leads > 0))];
                ServerProcess[] choice = leaders.Length > 0 && random.Next(3) > 0 ? leaders : [.. _holders];
                ServerProcess killed = choice[random.Next(choice.Length)];
                _kills.Add(journal.Clock.Micros);
                journal.Fault("kill", killed.Name);
                killed.Kill();
                RealTime.Pass(random.Next(MostDown));
                killed.Start();
                killed.WaitUntilReady();
                journal.Fault("restarted", killed.Name);
            }
        }
        while (!end.WaitHandle.WaitOne(random.Next(LeastPause, MostPause)));
    }
}
