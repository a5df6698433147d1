using Quorate.Backup;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>
/// Takes a cluster with every shape of every kind through a month, while the recipes of the manual use it. It runs
/// alone, because it measures the heap. See DESIGN.md.
/// </summary>
[Collection(nameof(AloneCollection))]
[Trait("Category", "Long")]
public sealed class AgeingTests : IAsyncDisposable
{
    /// <summary>The day on which the members restart, and the day on which the test ends.</summary>
    internal const int RestartDay = 1, LastDay = 31;

    private const string Healthy = "\"health\":\"true\"";

    private readonly SkippingClock _clock = new();
    private readonly ShapeCluster _cluster;
    private readonly Recipe[] _recipes;
    private string[] _expectedErrors = [];
    private bool _isFull;

    public AgeingTests()
    {
        _cluster = new("a", "b", "c", "d")
        {
            Time = _clock,
            Settings =
            [
                (SettingKeys.AutoCompactionMode, "revision"), (SettingKeys.AutoCompactionRetention, "2"),
                (SettingKeys.CompactHashCheck, "true"),
                (SettingKeys.BackupLocations, "s3://backups"), (SettingKeys.BcryptCost, "4"),
            ],
            BackupStore = _ => new DirectoryBackupStore(_cluster!.PathOf("backups")),
        };
        _recipes = Recipe.For(_cluster);
    }

    private NodeRuntime[] Nodes => [.. _cluster.Members.Select(_cluster.NodeOf)];

    private TimeSpan Skipped => TimeSpan.FromMilliseconds(_clock.SkippedMilliseconds);

    [Fact]
    public Task An_idle_cluster_stays_healthy_and_right_for_a_month() => AgeAsync(isAtQuota: false);

    [Fact]
    public Task Full_keyspaces_serve_reads_for_a_month_and_free_what_expires() => AgeAsync(isAtQuota: true);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private async Task AgeAsync(bool isAtQuota)
    {
        await _cluster.CreateAsync();
        await ContinueRecipesAsync(age: null);
        if (isAtQuota) { await FillAsync(); }

        await SkipAsync(TimeSpan.FromMinutes(10));
        await CheckAsync(Age.TenMinutes);
        await SkipToDayAsync(RestartDay);
        await CheckAsync(Age.Day);
        await _cluster.RestartAsync();
        await SkipToDayAsync(8);
        await CheckAsync(Age.EightDays);

        // Nothing expires in these days, so nothing that shrinks can hide a growth.
        await SkipToDayAsync(11);
        Footprint before = await MeasureAfterSkipAsync();
        await SkipToDayAsync(RecipeClient.BallastDays - 1);
        await Eventually.HoldsAsync(() => Footprint.Of(_cluster, _clock).AssertWithin(before));

        await SkipToDayAsync(LastDay);
        if (isAtQuota) { await ResumeAsync(); }
        await CheckAsync(Age.Month);
        Assert.All(_recipes, static recipe => Assert.Null(recipe.Awaited));
    }

    // A skip fires all timers, and a background task sets its next one only after its pass.
    private async Task<Footprint> MeasureAfterSkipAsync()
    {
        int timers = 0;
        for (int sample = 0; sample < 30; sample++)
        {
            await RealTime.PassAsync(100);
            timers = Math.Max(timers, _clock.WaitingTimers);
        }

        return Footprint.Of(_cluster, _clock) with { Timers = timers };
    }

    private async Task ContinueRecipesAsync(Age? age)
    {
        var failures = new List<string?>();

        // All of them at once would starve the members of a small machine.
        foreach (Recipe[] some in _recipes.Where(recipe => recipe.Awaited == age).Chunk(16))
        {
            failures.AddRange(await Task.WhenAll(some.Select(static recipe => recipe.ContinueAsync())));
        }

        Assert.True(failures.TrueForAll(static one => one is null), string.Join("\n\n", failures.OfType<string>()));
    }

    // The recipes' ballast exceeds the quotas.
    private async Task FillAsync()
    {
        _expectedErrors = ["quota-reached"];
        await _cluster.ConvergeAsync();
        await _cluster.ForEachAsync(RecipeClient.Member, async (shape, ledger, client) =>
        {
            string update = $"keyspace update {shape.Name} --quota-bytes {RecipeClient.QuotaOf(shape)}";
            await Eventually.HoldsAsync(() => _cluster.RunAsync(update));
            await Eventually.TrueAsync(
                async () => await ledger.AppendAsync(client, 10) is not [Answer.Done], $"a full {shape.Name}");
        });
        _isFull = true;
    }

    // The ballast has expired, and no write may be needed to free its space. Only etcd needs its operator.
    private async Task ResumeAsync()
    {
        await _cluster.ForEachAsync(RecipeClient.Member, (shape, ledger, client) => Eventually.HoldsAsync(async () =>
        {
            if (shape.Kind.Name == "etcd") { await EtcdRecipes.ClearAlarmAsync(client); }
            Assert.DoesNotContain(Nodes.SelectMany(static node => node.Problems), one => one.Keyspace == shape.Name);
            Assert.True(await ledger.AppendAsync(client, 10) is [Answer.Done], $"{shape.Name} is still full.");
        }));
        _isFull = false;
    }

    private async Task CheckAsync(Age age)
    {
        await ContinueRecipesAsync(age);
        await _cluster.ForEachAsync(_cluster.Members[(int)age], async (shape, ledger, client) =>
        {
            if (age == Age.Month) { await ledger.WriteAsync(client); }
            await ledger.CheckAsync(client);
            await Eventually.HoldsAsync(async () =>
            {
                // Only the members with a replica know that a keyspace is full.
                string[] pages = await _cluster.GetAsync($"/keyspaces/{shape.Name}/health");
                string[] failing = [.. pages.Where(static page => !page.Contains(Healthy, StringComparison.Ordinal))];
                Assert.True(_isFull == (failing.Length > 0), $"{shape.Name} at the age {age}: {string.Concat(pages)}");
                Assert.All(failing, static page => Assert.Matches("quota|NOSPACE", page));
            });
        });

        // An election on a busy machine fails these for a moment. A failed task or disk also logs an error.
        await Eventually.HoldsAsync(async () =>
        {
            await _cluster.RunAsync(_isFull ? "health --cluster" : "cluster status");
            Assert.All(await _cluster.GetAsync("/readyz"), static page => Assert.Equal("ok", page.Trim()));
            Assert.All(await _cluster.GetAsync("/health"), static page => Assert.Matches(Healthy, page));
        });
        Assert.All(await _cluster.GetAsync("/metrics"), static page => Assert.Matches("\nquorate_", page));
        AssertNoErrors();
    }

    private void AssertNoErrors()
    {
        string[] errors = [.. _cluster.Errors.Where(line => !_expectedErrors.Contains(line.Split(' ')[0]))];
        Assert.True(errors.Length == 0, $"After {Skipped}:\n{string.Join('\n', errors)}");
    }

    // Much work takes several timers in a row, so no skip is longer than three days.
    private async Task SkipToDayAsync(int day)
    {
        while (Skipped.Days < day) { await SkipAsync(TimeSpan.FromDays(Math.Min(3, day - Skipped.Days))); }
    }

    // The shards' clocks move first, because the work that a member's timer begins must find them advanced.
    private async Task SkipAsync(TimeSpan time)
    {
        await Eventually.TrueAsync(IsBackupDoneAsync);
        ShardId[] shards = [.. Nodes.SelectMany(node => node.Statuses).Select(status => status.Shard).Distinct()];
        var until = new Dictionary<ShardId, long>();
        await OnLeadersAsync(shards, (core, shard) =>
            core.ClockOf(shard) is { } now && until.TryAdd(shard, now + (long)time.TotalMilliseconds));
        await OnLeadersAsync(shards, (core, shard) => core.AdvanceClock(shard, until[shard], date: 0));
        await SkippingClock.SkipAsync([_clock], time, async () =>
        {
            DateTimeOffset date = _clock.GetUtcNow();
            await Eventually.TrueAsync(() => Nodes.All(node => node.AgreedTime >= date));
            await OnLeadersAsync(
                shards, (core, shard) => core.AdvanceClock(shard, until[shard], date.ToUnixTimeMilliseconds()));
        });
        AssertNoErrors();
    }

    // Repeats a step on one member after the other, until it has succeeded once for each shard.
    private Task OnLeadersAsync(ShardId[] shards, Func<NodeCore, ShardId, bool> step)
    {
        HashSet<ShardId> left = [.. shards];
        return Eventually.TrueAsync(
            async () =>
            {
                foreach (NodeRuntime node in Nodes)
                {
                    await node.CallAsync(core => left.RemoveWhere(shard => step(core, shard)));
                }

                return left.Count == 0;
            },
            $"the timers of all shards after {Skipped}", () => string.Join(' ', left));
    }

    // A backup that is paused for a day rightly loses its claim, and reports that as an error.
    private async Task<bool> IsBackupDoneAsync()
    {
        ReadResult read = await Nodes[0].ReadAsync(ShardId.Cluster, ReadLevel.Linearizable);
        using IReadView? view = read.View;
        return view is not null && ScheduleBook.Read(view) is { Running: null } schedule
            && !schedule.IsDue(new(_clock.GetUtcNow().ToUnixTimeMilliseconds(), read.Clock));
    }
}
