using Quorate.Backup;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Fixtures;
using Quorate.Rpc.Metrics;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Cli.Tests.StateMachines;

/// <summary>The rules of the backup schedule, as the cluster's machine applies and stores them.</summary>
public sealed class BackupScheduleTests
{
    private const string Place = "s3://bucket/a";
    private const long Hour = 3_600_000;
    private const long Lease = 10_000;

    private readonly ClusterMachine _machine = new();
    private readonly CheckedStore _store;
    private EntryTime _now = new(1_000_000, 0);
    private ulong _index;

    public BackupScheduleTests() => _store = new(_machine);

    [Fact]
    public void One_member_holds_the_claim_until_its_lease_expires()
    {
        Assert.Null(Claim("early").Running);
        Configure(keep: 1);
        Assert.Equal("a", Claim("a").Running!.Id);
        Apply(new ScheduleStep.Request());
        Assert.Equal("a", Claim("b", after: Lease - 1).Running!.Id);
        Apply(new ScheduleStep.Renew("a"));
        Assert.Equal("a", Claim("b", after: Lease - 1).Running!.Id);

        ScheduleState expired = Claim("b", after: 1);
        Assert.Equal((null, "a", 1), (expired.Running, expired.LastFailure!.Id, expired.Failures));
        Assert.Equal("c", Claim("c").Running!.Id); // The request does not wait for the back-off.

        // The member that lost the claim changes nothing any more.
        Apply(new ScheduleStep.Renew("a"));
        Apply(new ScheduleStep.Fail("a", "late", 0));
        Apply(new ScheduleStep.Pruned("a", ["a"], ""));
        ScheduleState state = Apply(new ScheduleStep.Succeed("a", 1));
        Assert.Equal(("c", null, 1), (state.Running!.Id, state.LastSuccess, state.Failures));
        Assert.Equal(["a"], state.Obsolete);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_member_with_a_key_has_acted_only_such_members_get_the_claim(bool isSetWithKey)
    {
        var set = new ScheduleStep.Configure(Place, Hour, 1, _now.Wall) { Encrypts = true };
        var claim = new ScheduleStep.Claim(Place, "a", "n1", Lease, _now.Wall) { Encrypts = true };
        Assert.False(Apply(set).IsSet); // Below the level, older members would not know the command.
        AtLevel(set with { Encrypts = isSetWithKey });
        if (isSetWithKey) { Assert.Null(Claim("plain").Running); }
        Assert.Equal("a", AtLevel(claim).Running!.Id);
        Apply(new ScheduleStep.Succeed("a", 1));
        Assert.True(Configure(keep: 2).IsEncrypted);
        Assert.Null(Claim("plain", after: Hour).Running);
        Assert.True(Apply(new ScheduleStep.Configure(Place + "/b", Hour, 1, _now.Wall)).IsEncrypted);

        Apply(new ScheduleStep.Clear());
        Configure(keep: 1);
        Assert.Equal("plain", Claim("plain").Running!.Id);

        ScheduleState AtLevel(ScheduleStep step) =>
            Apply(ScheduleBook.Encode(step).Span, FeatureLevel.EncryptedSchedules);
    }

    [Fact]
    public void The_choice_of_plaintext_is_stored_from_level_26_until_the_schedule_is_set_again()
    {
        ReadOnlyMemory<byte> set =
            ScheduleBook.Encode(new ScheduleStep.Configure(Place, Hour, 1, _now.Wall) { AllowsUnencrypted = true });
        Assert.False(Apply(set.Span, FeatureLevel.FifthRelease - 1).IsSet);
        Apply(set.Span, FeatureLevel.FifthRelease);
        Assert.True(Take("a") is { AllowsUnencrypted: true, IsEncrypted: false });
        Assert.False(Configure(keep: 1).AllowsUnencrypted);
    }

    [Fact]
    public void A_backup_that_is_not_as_of_one_moment_is_recorded_from_level_18_until_the_next_one()
    {
        Configure(keep: 3);
        Claim("a");
        ReadOnlyMemory<byte> step = ScheduleBook.Encode(new ScheduleStep.Succeed("a", 1) { Inconsistency = "why" });
        Assert.Null(Apply(step.Span, FeatureLevel.ConsistentBackups - 1).LastSuccess);
        Assert.Equal("why", Apply(step.Span, FeatureLevel.ConsistentBackups).Inconsistency);
        Assert.Equal("why", Configure(keep: 2).Inconsistency);
        Assert.Equal("", Take("b").Inconsistency);
    }

    [Fact]
    public void A_backup_that_is_not_as_of_one_moment_expires_no_other()
    {
        Configure(keep: 1);
        Take("a");
        Claim("b", after: Hour);
        ReadOnlyMemory<byte> step = ScheduleBook.Encode(new ScheduleStep.Succeed("b", 1) { Inconsistency = "why" });
        Assert.Equal(["a", "b"], Apply(step.Span, FeatureLevel.ConsistentBackups).Retained);
        Assert.Equal(["a", "b"], Take("c").Obsolete);
    }

    [Fact]
    public void Only_a_good_backup_expires_older_ones()
    {
        Configure(keep: 3);
        foreach (string id in (string[])["a", "b", "c"]) { Take(id); }
        Assert.Empty(Configure(keep: 2).Obsolete);
        Claim("failed", after: Hour);
        ScheduleState state = Apply(new ScheduleStep.Fail("failed", "no space", 0));
        Assert.Equal(["a", "b", "c"], state.Retained);

        state = Take("d");
        Assert.Equal(["c", "d"], state.Retained);
        Assert.Equal(["failed", "a", "b"], state.Obsolete);
        state = Apply(new ScheduleStep.Pruned("d", ["failed", "a"], "denied"));
        Assert.Equal(("b", "denied"), (Assert.Single(state.Obsolete), state.LastSuccess!.Error));

        Assert.False(Apply(new ScheduleStep.Clear()).IsSet);
        Assert.Null(Claim("e", after: Hour).Running);
        Assert.Equal(["c", "d"], Configure(keep: 0).Retained);
        Assert.Equal(["c", "d", "e"], Take("e").Retained);

        // The ids mean nothing in another location, and a member must not write to the former one.
        state = Apply(new ScheduleStep.Configure("s3://bucket/b", Hour, 1, 0));
        Assert.Equal((0, 0, null), (state.Retained.Length, state.Obsolete.Length, state.LastSuccess));
        Assert.Null(Claim("f").Running);
    }

    [Fact]
    public void Frequent_backups_thin_out_to_the_first_of_each_hour_and_day_from_level_26()
    {
        var set = new ScheduleStep.Configure(Place, Hour / 12, 2, _now.Wall) { Periods = new(Hours: 3, Days: 2) };
        Assert.False(Apply(ScheduleBook.Encode(set).Span, FeatureLevel.FifthRelease - 1).IsSet);
        Assert.False(Apply(ScheduleBook.Encode(set with { Keep = 996 }).Span, FeatureLevel.FifthRelease).IsSet);
        ScheduleState state = Apply(ScheduleBook.Encode(set).Span, FeatureLevel.FifthRelease);

        // The days of the outage do not count.
        DateTimeOffset start = DateTimeOffset.UnixEpoch.AddHours(23);
        for (int i = 0; i < 60; i++)
        {
            state = Take(BackupShelf.NewId("a", start.AddMinutes(5 * i).AddDays(i < 36 ? 0 : 7)));
        }

        Assert.Equal(
            ["02T0000", "02T0100", "09T0200", "09T0300", "09T0350", "09T0355"],
            state.Retained.Select(static id => id[6..13]));
        Assert.Equal(54, state.Obsolete.Except(state.Retained).Count());
        Assert.False(Configure(keep: 1).Periods.IsSet);
    }

    [Fact]
    public void Failures_back_off_and_either_clock_makes_a_backup_due()
    {
        Configure(keep: 1);
        List<long> pauses = [];
        for (long pause = 0; pauses.Count < 10; pauses.Add(pause / 1000))
        {
            Assert.NotNull(Claim("a", after: pause).Running);
            pause = Apply(new ScheduleStep.Fail("a", "down", 0)).Wait;
            Assert.Null(Claim("a").Running);
        }

        Assert.Equal([5, 10, 20, 40, 80, 160, 320, 640, 900, 900], pauses);
        ScheduleState state = Take("b");
        Assert.Equal(0, state.Failures);
        Assert.False(state.IsDue(new(_now.Wall + Hour - 1, _now.Shard + Hour - 1)));
        Assert.True(state.IsDue(_now with { Wall = _now.Wall + Hour }));
        Assert.True(state.IsDue(_now with { Shard = _now.Shard + Hour }));

        // The last backup was dated by clocks that were ahead, so its age is unknown.
        Assert.False(state.IsDue(_now with { Wall = _now.Wall - 1000 }));
        Assert.True(state.IsDue(_now with { Wall = _now.Wall - Hour }));
        var page = new MetricsText();
        BackupMetrics.Write(page, state, _now.Wall - Hour);
        Assert.Contains("quorate_backup_age_seconds 3600\n", page.ToString());
    }

    [Fact]
    public void Early_invalid_and_malformed_commands_change_nothing()
    {
        ReadOnlyMemory<byte> set = ScheduleBook.Encode(new ScheduleStep.Configure(Place, Hour, 1, 0));
        Assert.False(Apply(set.Span, FeatureLevel.BackupSchedule - 1).IsSet);
        Assert.False(Apply(new ScheduleStep.Configure(Place, 999, 1, 0)).IsSet);
        Assert.False(Apply(new ScheduleStep.Configure(Place, Hour, 1001, 0)).IsSet);
        for (int length = 2; length < set.Length; length++) { Assert.False(Apply(set.Span[..length]).IsSet); }
        Assert.True(Apply(set.Span).IsSet);
    }

    // Apply decodes each reply, which is also the stored record.
    [Fact]
    public void Damaged_commands_leave_a_record_that_can_be_read()
    {
        ScheduleStep[] steps =
        [
            new ScheduleStep.Configure(Place, Hour, 2, 1), new ScheduleStep.Clear(), new ScheduleStep.Request(),
            new ScheduleStep.Claim(Place, "a", "n1", Lease, 1), new ScheduleStep.Renew("a"),
            new ScheduleStep.Succeed("a", 1), new ScheduleStep.Fail("a", "why", 1),
            new ScheduleStep.Pruned("a", ["a", "b"], ""),
        ];
        var random = new Random(1);
        ScheduleState state = ScheduleState.None;
        for (int i = 0; i < 10_000; i++)
        {
            byte[] command = ScheduleBook.Encode(steps[random.Next(steps.Length)]).ToArray();
            _now = new(_now.Wall + Lease, _now.Shard + Lease);
            state = Apply(i % 2 == 0 ? command : [.. command[..2], .. BackupFuzzTests.Mutate(command[2..], random)]);
            Assert.True(!state.IsSet || ScheduleRules.IsValid(state.Interval, state.Keep));
        }

        Assert.True(state.Attempts > 100);
    }

    [Fact]
    public void The_age_counts_from_the_schedule_until_a_backup_is_good()
    {
        Assert.Contains("quorate_backup_age_seconds 0\n", Metrics(ScheduleState.None));
        Configure(keep: 1);
        Claim("a", after: Hour);
        Apply(new ScheduleStep.Fail("a", "down", 0));
        Assert.Contains("quorate_backup_age_seconds 3605\n", Metrics(Configure(keep: 2)));
        Assert.Contains("quorate_backup_age_seconds 5\n", Metrics(Take("b")));

        string Metrics(ScheduleState state)
        {
            var page = new MetricsText();
            BackupMetrics.Write(page, state, _now.Wall + 5000);
            return page.ToString();
        }
    }

    [Theory]
    [InlineData("s3://bucket/a", true)]
    [InlineData("s3://bucket/a/b/", true)]
    [InlineData("s3://bucket/ab", false)]
    [InlineData("s3://bucket", false)]
    [InlineData("s3://bucket2/a", false)]
    [InlineData("s3://bucket/a/../b", false)]
    [InlineData("s3://bucket/a/%2e%2e/b", false)]
    [InlineData("s3://bucket/a//b", false)]
    [InlineData("s3://bucket/a/b?key=secret", false)]
    [InlineData("s3://", false)]
    [InlineData("/var/backups", false)]
    public void A_location_contains_only_the_folders_below_it(string text, bool isInside)
    {
        Assert.True(S3Folder.TryParse(Place, out S3Folder? allowed));
        Assert.Equal(isInside, S3Folder.TryParse(text, out S3Folder? other) && allowed.Contains(other));
    }

    [Fact]
    public void The_parts_of_an_upload_reach_the_documented_size() =>
        Assert.Equal(968, Enumerable.Range(0, S3Upload.MaxParts).Sum(static i => (long)S3Upload.PartBytes(i)) >> 30);

    private ScheduleState Configure(int keep) => Apply(new ScheduleStep.Configure(Place, Hour, keep, _now.Wall));

    private ScheduleState Claim(string id, long after = 0)
    {
        _now = new(_now.Wall + after, _now.Shard + after);
        return Apply(new ScheduleStep.Claim(Place, id, "n1", Lease, _now.Wall));
    }

    private ScheduleState Take(string id)
    {
        Claim(id, after: Hour);
        return Apply(new ScheduleStep.Succeed(id, 100));
    }

    private ScheduleState Apply(ScheduleStep step) => Apply(ScheduleBook.Encode(step).Span);

    private ScheduleState Apply(ReadOnlySpan<byte> payload, int level = FeatureLevel.BackupSchedule)
    {
        var reply = new ByteWriter();
        var stamp = HybridTime.FromUnixMilliseconds(_now.Wall);
        _machine.Apply(new(new(++_index), stamp, payload, _now.Shard) { Level = level }, _store, reply);
        return ScheduleBook.Decode(reply.Written);
    }
}
