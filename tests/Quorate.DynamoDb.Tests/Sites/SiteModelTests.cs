using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.DynamoDb.Tests.Sites;

/// <summary>Random schedules of real machines, with wrong clocks and with small, late and repeated batches.</summary>
public sealed class SiteModelTests
{
    public enum Loss
    {
        None,
        Sites,
        OldDisks,
        VeryOldDisks,
    }

    [Theory]
    [InlineData(Loss.None, 50)]
    [InlineData(Loss.Sites, 50)]
    [InlineData(Loss.OldDisks, 50)]
    [InlineData(Loss.VeryOldDisks, 150)]
    [Trait("Category", "Long")]
    public void Sites_converge_on_the_highest_version_and_never_go_back(Loss loss, ulong seeds)
    {
        for (ulong seed = 1; seed <= seeds; seed++)
        {
            foreach (StreamMode mode in (StreamMode[])[StreamMode.Unlogged, StreamMode.Local])
            {
                if (Record.Exception(new Schedule(new(seed), loss, mode).Run) is { } failure)
                {
                    Assert.Fail($"seed {seed}, {mode}: {failure}");
                }
            }
        }
    }

    // Only the first site suffers losses, so whatever another site has held must survive.
    private sealed class Schedule(Prng random, Loss loss, StreamMode mode)
    {
        private const int Keys = 4;
        private const int Counter = Keys;

        private readonly TestSite[] _sites = TestSite.Found(2 + random.Below(3), mode);
        private readonly List<(TestSite To, MergeBatch Merge)> _underWay = [];
        private readonly Dictionary<(ShardId Site, int Key), VersionedItem> _highest = [];
        private readonly HashSet<long?> _unseen = [];
        private readonly HashSet<WriteStamp> _afterRollback = [];
        private SiteRoster? _roster;
        private CheckedStore? _image;
        private bool _wasRolledBack;
        private long _added;
        private long _safelyAdded;

        public void Run()
        {
            for (int step = 1; step <= 250; step++)
            {
                TestSite site = _sites[random.Below(_sites.Length)];
                Step(site, step);
                Watch(site);
                if (_sites[0].Links.MayBeReplaced(_sites[0].Head)) { Replace(); }
            }

            Settle();
            if (_sites[0].Links.MayBeReplaced(_sites[0].Head)) { Replace(); }
            Settle();
            Check();
        }

        private void Step(TestSite site, int step)
        {
            switch (random.Below(30))
            {
                case < 6 when site.Head.IsServing: Write(site, step); break;
                case 6: Restart(site, image: null); break;
                case 7: site.Tend(_roster); break;
                case 8 when loss == Loss.Sites && random.Chance(1, 3): Replace(); break;
                case 8 when loss is Loss.OldDisks or Loss.VeryOldDisks: RollBack(); break;
                case 9 or 10 or 11 when _underWay.FindAll(one => one.To == site) is [_, ..] late:
                    site.Do(late[random.Chance(1, 2) ? ^1 : random.Below(late.Count)].Merge);
                    break;
                default:
                    if (site.Fetch(_sites[random.Below(_sites.Length)], 1 + random.Below(5)) is not { } merge)
                    {
                        break;
                    }

                    _underWay.Add((site, merge));
                    if (random.Chance(4, 5)) { site.Do(merge); }
                    break;
            }
        }

        private void Write(TestSite site, int step)
        {
            site.Wall = step + random.Below(200);
            int key = random.Below(Keys + 1);
            if (key == Counter)
            {
                site.Add(key, _added + 1); // Each addition is one bit.
                _added += _added + 1;
                return;
            }

            bool isBlind = (_wasRolledBack && site == _sites[0])
                || _afterRollback.Contains(site.Find(key).Version.Stamp);
            _unseen.Remove(site.Get(key));
            if (random.Chance(1, 2)) { site.Delete(key); }
            else { site.Put(key, step); }
            _unseen.Add(site.Get(key));
            if (isBlind) { _afterRollback.Add(site.Find(key).Version.Stamp); }
        }

        private void Restart(TestSite site, CheckedStore? image)
        {
            _underWay.RemoveAll(one => one.To == site);
            site.Restart(image);
        }

        private void RollBack()
        {
            if (_image is not null) { Restart(_sites[0], _image); }
            _wasRolledBack |= _image is not null;
            _image = _image is null ? _sites[0].Store.Clone() : null;

            // A cursor remembers 16 epochs.
            int restarts = loss == Loss.VeryOldDisks && _image is not null ? 14 + random.Below(5) : 0;
            for (int i = 0; i < restarts; i++) { Restart(_sites[0], image: null); }
        }

        private void Replace()
        {
            var id = new ShardId(_sites.Max(static site => site.Id.Value) + 1);
            _roster = new(id.Value, [id, .. _sites[1..].Select(static site => site.Id)]);
            (_sites[0], _image, _wasRolledBack) = (new(id, _roster, isAdded: true, mode), null, false);
        }

        private void Watch(TestSite site)
        {
            if (loss != Loss.None && Array.IndexOf(_sites, site) < 1) { return; }
            _safelyAdded |= site.Get(Counter, "n") ?? 0;
            for (int key = 0; key < Keys; key++)
            {
                VersionedItem now = site.Find(key);
                VersionedItem? before = _highest.GetValueOrDefault((site.Id, key));
                if (before is null || now.Version.Stamp.Beats(before.Version.Stamp)) { _highest[(site.Id, key)] = now; }

                // A site that has forgotten a tombstone can write below it, and later writes build on that.
                bool isOlder = now.Item is not null && before?.Version.Stamp.Beats(now.Version.Stamp) == true;
                Assert.False(isOlder && !_afterRollback.Contains(now.Version.Stamp), "An older version has returned.");
            }
        }

        private void Settle()
        {
            foreach (TestSite site in _sites) { site.Tend(_roster); }
            TestSite.Exchange(_sites);
            foreach (TestSite site in _sites) { Watch(site); }
        }

        private void Check()
        {
            for (int key = 0; key < Keys; key++)
            {
                Assert.Single(_sites.Select(site => site.Get(key)).Distinct());
                _unseen.Remove(_sites[0].Get(key));
                VersionedItem highest =
                    _highest.Where(one => one.Key.Key == key).MaxBy(one => one.Value.Version.Stamp).Value;
                if (loss == Loss.None) { Assert.Equal(highest.Item, _sites[0].Find(key).Item); }
            }

            Assert.All(_sites, site =>
            {
                Assert.True(site.Head is { IsServing: true, Tombstones: 0 }, $"{site.Head}");
                Assert.Equal(site.Harness.Count(RowKind.Item) - site.Head.Conflicts, site.Harness.Count(RowKind.Feed));
                Assert.Equal(_safelyAdded & _added, site.Get(Counter, "n") ?? 0);
            });
            if (loss != Loss.None) { return; }
            IEnumerable<long?> recorded = _sites.SelectMany(static site => site.Conflicts)
                .Select(static record => record["lost"]?.AsMap()["v"]!.AsNumber().ToInt64());
            Assert.Empty(_unseen.Except([null, .. recorded]));
        }
    }
}
