using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>A sorted map beside an engine: every answer of the engine is compared with the map's, as text.</summary>
internal sealed class EngineWorld : IDisposable
{
    // Every other key is bulk, and two of three may be large.
    public static readonly EngineKeys Keys = new(
        static key => Math.Min(2, key.Length), static _ => new CheckingFilter(), WrittenAt: WrittenAt, IsBulk: static key => key[^1] % 2 == 0)
    {
        HeadLength = static (key, _) => HeadLength(key),
    };

    private readonly SortedDictionary<ulong, SortedMap> _published; // What a crash may bring back, by index.
    private readonly List<(IReadView View, SortedMap Model, ulong Index)> _views = [];
    private readonly List<EngineJob> _jobs = [];
    private readonly List<(EngineCheckpoint Checkpoint, SortedMap Model)> _checkpoints = [];
    private readonly List<(string Directory, SortedMap Model)> _linked = []; // Engines that share files with this one, or did.
    private int _installs;

    public EngineWorld(EngineOptions options, SimDisk? disk = null)
    {
        Options = options with { ChecksKeyOrder = true };
        Disk = disk ?? new();
        _published = new() { [0] = new() };
        Engine = StorageEngine.Open(Disk, "shard", Options, Keys);
    }

    // The same history on a disk that has been through a crash.
    private EngineWorld(EngineWorld before, SimDisk disk)
    {
        Options = before.Options;
        Disk = disk;
        _published = new(before._published);
        Engine = StorageEngine.Open(Disk, "shard", Options, Keys);
    }

    public EngineOptions Options { get; }

    public SimDisk Disk { get; }

    public StorageEngine Engine { get; private set; }

    public SortedMap Model { get; private set; } = new();

    public ulong Index { get; private set; }

    // Completed compactions that skipped a file of their target level.
    public int SkippingCompactions { get; private set; }

    public void Put(string key, string value)
    {
        Engine.Put(Bytes(key), Bytes(value));
        Model.Put(key, value);
    }

    public void Delete(string key)
    {
        Engine.Delete(Bytes(key));
        Model.Delete(key);
    }

    public void DeleteRange(string lower, string upper)
    {
        Engine.DeleteRange(Bytes(lower), Bytes(upper));
        Model.DeleteRange(lower, upper);
    }

    public void Publish()
    {
        Index++;
        Engine.Level = Index < 3 ? FeatureLevel.First : FeatureLevel.Newest;
        Engine.Publish(new(new(Index), new(7)));
        _published[Index] = Model.Copy();
    }

    public string? Get(string key) => Compare($"get {key}", Get(Engine, key), Model.Get(key));

    public string? First(string key)
    {
        string prefix = PrefixOf(ref key);
        return Compare($"first {key}", First(Engine, prefix, key), Model.First(prefix, key));
    }

    public string? Scan(string lower, string upper) => Compare(Engine, Model, lower, upper);

    // Steps of a cursor, each a letter and perhaps a key: f first, l last, s seek, b before, n next, p previous.
    public string? Walk(string lower, string upper, IReadOnlyList<string> steps) => Walk(Model, lower, upper, steps, Engine.OpenCursor(Bytes(lower), Bytes(upper)));

    public void OpenView()
    {
        if (_views.Count < 4) { _views.Add((Engine.OpenReadView(), _published[Index], Index)); }
    }

    public string? ReadViews(string key)
    {
        foreach ((IReadView view, SortedMap model, ulong index) in _views)
        {
            string prefix = PrefixOf(ref key);
            foreach (string known in Model.Keys.Concat(model.Keys))
            {
                if (Compare($"view at {index}: get {known}", Get(view, known), model.Get(known)) is { } other) { return other; }
            }

            string? wrong = Compare("view's index", $"{view.AppliedIndex}", $"{index}")
                ?? Compare($"view at {index}: get {key}", Get(view, key), model.Get(key))
                ?? Compare($"view at {index}: first {key}", First(view, prefix, key), model.First(prefix, key))
                ?? Compare(view, model, "", "");
            if (wrong is not null) { return wrong; }
        }

        return null;
    }

    public void CloseView(int which)
    {
        if (_views.Count == 0) { return; }
        _views[which % _views.Count].View.Dispose();
        _views.RemoveAt(which % _views.Count);
    }

    // Takes what the engine offers, up to some; they run later, in any order.
    public void TakeJobs(int count)
    {
        while (count-- > 0 && Engine.NextJob() is { } job) { _jobs.Add(job); }
    }

    public void RunJob(int which)
    {
        if (_jobs.Count == 0) { return; }
        EngineJob job = _jobs[which % _jobs.Count];
        _jobs.Remove(job);
        Run(job);
    }

    private void Run(EngineJob job)
    {
        job.Run();
        if (job is CompactJob compact && !compact.Compaction.Skipped.IsEmpty) { SkippingCompactions++; }
        Engine.Complete(job, failed: false);
    }

    // The disk is full for all jobs that are out, at one of their first writes.
    public void FailJobs(int after)
    {
        foreach (EngineJob job in _jobs)
        {
            int left = after;
            Disk.Fault = io => io.Kind is SimIoKind.Write or SimIoKind.Sync or SimIoKind.Create && left-- == 0 ? DiskFault.Full : null;
            bool failed = false;
            try { job.Run(); }
            catch (DiskException) { failed = true; }
            Disk.Fault = null;
            Engine.Complete(job, failed);
        }

        _jobs.Clear();
    }

    public void Settle()
    {
        while (_jobs.Count > 0) { RunJob(0); }
        for (int i = 0; Engine.NextJob() is { } job; i++)
        {
            Assert.True(i < 10_000, $"the engine has work for ever: {job.Name}");
            Run(job);
        }
    }

    public void OpenCheckpoint()
    {
        if (_checkpoints.Count < 2) { _checkpoints.Add((Engine.OpenCheckpoint(), _published[Engine.Flushed.Index.Value])); }
    }

    public string? InstallCheckpoints()
    {
        foreach ((EngineCheckpoint checkpoint, SortedMap model) in _checkpoints)
        {
            string directory = $"copy/{_installs++}";
            foreach ((string name, long length) in checkpoint.Files)
            {
                byte[] bytes = Disk.ReadAll($"shard/{name}");
                Assert.Equal(length, bytes.Length);
                Disk.Put($"{directory}/{name}", bytes);
            }

            StorageEngine.InstallCheckpoint(Disk, directory, checkpoint.Manifest.Span);
            string linked = $"copy/{_installs++}";
            checkpoint.LinkTo(linked);
            _linked.Add((linked, model.Copy()));
            string half = (_installs % 4) switch { 0 => "b", 1 => "a\0", 2 => "c", _ => "aab" };
            Split(checkpoint, model, half);
            string? wrong = CheckCopy(directory, model, checkpoint.Position) ?? CheckCopy(linked, model, checkpoint.Position);
            if (wrong is not null) { return $"checkpoint: {wrong}"; }
            checkpoint.Dispose();
        }

        _checkpoints.Clear();
        return ChangeLinked();
    }

    // Two engines that share files: each key is in exactly one of them.
    private void Split(EngineCheckpoint checkpoint, SortedMap model, string at)
    {
        string below = $"copy/{_installs++}";
        string above = $"copy/{_installs++}";
        checkpoint.LinkTo(below, upper: Bytes(at));
        checkpoint.LinkTo(above, lower: Bytes(at));
        _linked.Add((below, model.Copy("", at)));
        _linked.Add((above, model.Copy(at, "")));
    }

    private string? CheckCopy(string directory, SortedMap model, LogPosition position)
    {
        using var copy = StorageEngine.Open(Disk, directory, Options, Keys);
        return Compare("position", $"{copy.Flushed}", $"{position}") ?? Compare(copy, model, "", "");
    }

    // Each has what was written to it, whatever has become of this engine and of the others; and this one notices none of it.
    private string? ChangeLinked()
    {
        foreach ((string directory, SortedMap model) in _linked)
        {
            using var engine = StorageEngine.Open(Disk, directory, Options, Keys);
            if (Compare(engine, model, "", "") is { } wrong) { return $"linked {directory}: {wrong}"; }
            string key = $"a{_installs}";
            engine.Put(Bytes(key), Bytes(directory));
            model.Put(key, directory);
            engine.Publish(new(engine.Applied.Index + 1, new(7)));
            engine.RequestFlush();
            if (_installs % 3 == 0) { engine.RequestCompactAll(); }
            while (engine.NextJob() is { } job)
            {
                job.Run();
                engine.Complete(job, failed: false);
            }
        }

        return Scan("", "");
    }

    // A clean stop, or the power goes: either way the engine comes back as it was flushed.
    public string? Reopen(ulong? crashSeed, EngineOptions? options = null)
    {
        ulong flushed = Engine.Flushed.Index.Value;
        CloseAll();
        if (crashSeed is { } seed)
        {
            var random = new Prng(seed);
            Disk.Crash(random, (seed % 3) switch { 0 => SimCrash.LoseUnsynced, 1 => SimCrash.KeepAll, _ => SimCrash.Mixed });
        }

        Engine = StorageEngine.Open(Disk, "shard", options ?? Options, Keys);
        return CheckRecovered(flushed);
    }

    // The engine on a disk as a crash left it; not before what it had said was flushed.
    public static EngineWorld Recover(EngineWorld before, SimDisk disk, ulong atLeast)
    {
        var world = new EngineWorld(before, disk);
        Assert.Null(world.CheckRecovered(atLeast));
        return world;
    }

    private string? CheckRecovered(ulong atLeast)
    {
        Index = Engine.Flushed.Index.Value;
        if (Index < atLeast) { return $"the engine said that {atLeast} is flushed, and came back at {Index}"; }
        if (Engine.Applied != Engine.Flushed) { return $"applied is {Engine.Applied}, flushed {Engine.Flushed}"; }
        if (!_published.TryGetValue(Index, out SortedMap? model)) { return $"the engine came back at {Index}, which was never published"; }
        foreach (ulong later in _published.Keys.Where(index => index > Index).ToArray()) { _published.Remove(later); }
        Model = model.Copy();
        return Scan("", "");
    }

    public void CloseAll()
    {
        foreach ((IReadView view, _, _) in _views) { view.Dispose(); }
        foreach ((EngineCheckpoint checkpoint, _) in _checkpoints) { checkpoint.Dispose(); }
        _views.Clear();
        _checkpoints.Clear();
        _jobs.Clear();
        Engine.Dispose();
    }

    public void Dispose() => CloseAll();

    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static string? Get(IStoreReader store, string key)
    {
        bool hasHead = store.TryGetHead(Bytes(key), out ValueHead head);
        bool isThere = store.TryGet(Bytes(key), out ReadOnlySpan<byte> value);
        return hasHead != isThere ? "a wrong head" : isThere ? Text(Bytes(key), head, value) : null;
    }

    public static string? First(IStoreReader store, string prefix, string from)
    {
        bool hasHead = store.TryGetFirstHead(Bytes(prefix), Bytes(from), out _, out ValueHead head);
        bool isThere = store.TryGetFirst(Bytes(prefix), Bytes(from), out var key, out var value);
        return hasHead != isThere ? "a wrong head" : isThere ? $"{Text(key)}={Text(key, head, value)}" : null;
    }

    public static string? Compare(IStoreReader store, SortedMap model, string lower, string upper)
    {
        using ICursor cursor = store.OpenCursor(Bytes(lower), Bytes(upper));
        var forward = new List<string>();
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next())
        {
            forward.Add($"{Text(cursor.Key)}={Text(cursor.Key, cursor.Head, cursor.Value)}");
        }

        var backward = new List<string>();
        for (bool more = cursor.SeekLast(); more; more = cursor.Previous()) { backward.Add($"{Text(cursor.Key)}={Text(cursor.Value)}"); }
        backward.Reverse();
        string expected = string.Join(' ', model.Range(lower, upper));
        return Compare($"scan [{lower}, {upper})", string.Join(' ', forward), expected)
            ?? Compare($"scan back [{lower}, {upper})", string.Join(' ', backward), expected);
    }

    // A bulk value has no head.
    private static int? HeadLength(ReadOnlySpan<byte> key) => key[^1] % 3 == 0 ? null : 5 * (key[^1] % 2);

    private static string Text(ReadOnlySpan<byte> key, ValueHead head, ReadOnlySpan<byte> value) =>
        head.Length == value.Length && value.StartsWith(head.Bytes)
        && (head.IsWhole || head.Bytes.Length >= (HeadLength(key) ?? 0)) ? Text(value) : "a wrong head";

    // As if those that sort first had been written last, which they were not: a store may be filled in any order.
    private static ulong WrittenAt(ReadOnlySpan<byte> key)
    {
        ulong place = 0;
        for (int i = 2; i < 5; i++) { place = (place << 8) | (i < key.Length ? key[i] : 0ul); }
        return (1 << 24) - place;
    }

    // What the filter's rule cuts; a shorter key is lengthened, or it would not be a prefix that the rule cuts from longer ones.
    private static string PrefixOf(ref string key)
    {
        key = key.PadRight(2, 'a');
        return key[..2];
    }

    private static string? Walk(SortedMap model, string lower, string upper, IReadOnlyList<string> steps, ICursor opened)
    {
        string[] expected = model.Range(lower, upper).ToArray();
        string[] keys = expected.Select(entry => entry[..entry.IndexOf('=', StringComparison.Ordinal)]).ToArray();
        using ICursor cursor = opened;
        int at = -1;
        string done = "";
        foreach (string step in steps)
        {
            string key = step[1..];
            int from = Array.FindIndex(keys, k => string.CompareOrdinal(k, key) >= 0);
            (bool moved, at) = step[0] switch
            {
                'f' => (cursor.SeekFirst(), keys.Length > 0 ? 0 : -1),
                'l' => (cursor.SeekLast(), keys.Length - 1),
                's' => (cursor.Seek(Bytes(key)), from),
                'b' => (cursor.SeekBefore(Bytes(key)), from < 0 ? keys.Length - 1 : from - 1),
                'n' => (cursor.Next(), at >= 0 && at + 1 < keys.Length ? at + 1 : -1),
                _ => (cursor.Previous(), at > 0 ? at - 1 : -1),
            };
            done = $"{done} {step}";
            string actual = moved ? $"{Text(cursor.Key)}={Text(cursor.Value)}" : "nothing";
            string? wrong = Compare($"walk [{lower}, {upper}){done}", actual, at >= 0 ? expected[at] : "nothing")
                ?? Compare($"walk's validity after{done}", $"{cursor.IsValid}", $"{at >= 0}");
            if (wrong is not null) { return wrong; }
        }

        return null;
    }

    private static string? Compare(string what, string? actual, string? expected) =>
        actual == expected ? null : $"{what} gave {actual ?? "nothing"}, the map gives {expected ?? "nothing"}";

    /// <summary>Keeps all, and checks what a filter is promised.</summary>
    private sealed class CheckingFilter : ICompactionFilter
    {
        private byte[]? _last;

        public bool Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBottommost)
        {
            Invariant.Holds(_last is null || key.SequenceCompareTo(_last) > 0, $"{Text(key)} comes after {Text(_last)}");
            _last = key.ToArray();
            return true;
        }
    }
}

/// <summary>The model: what an engine is, without anything that makes it fast or lasting.</summary>
internal sealed class SortedMap
{
    private readonly SortedDictionary<string, string> _entries = new(StringComparer.Ordinal);

    public void Put(string key, string value) => _entries[key] = value;

    public void Delete(string key) => _entries.Remove(key);

    public void DeleteRange(string lower, string upper)
    {
        foreach (string key in _entries.Keys.Where(key => string.CompareOrdinal(key, lower) >= 0 && string.CompareOrdinal(key, upper) < 0).ToArray())
        {
            _entries.Remove(key);
        }
    }

    public IEnumerable<string> Keys => _entries.Keys;

    public string? Get(string key) => _entries.GetValueOrDefault(key);

    public string? First(string prefix, string from) => _entries
        .Where(entry => string.CompareOrdinal(entry.Key, from) >= 0 && entry.Key.StartsWith(prefix, StringComparison.Ordinal))
        .Select(entry => $"{entry.Key}={entry.Value}").FirstOrDefault();

    public IEnumerable<string> Range(string lower, string upper) => Between(lower, upper).Select(entry => $"{entry.Key}={entry.Value}");

    public SortedMap Copy(string lower = "", string upper = "")
    {
        var copy = new SortedMap();
        foreach ((string key, string value) in Between(lower, upper)) { copy.Put(key, value); }
        return copy;
    }

    private IEnumerable<KeyValuePair<string, string>> Between(string lower, string upper) => _entries
        .Where(entry => string.CompareOrdinal(entry.Key, lower) >= 0 && (upper.Length == 0 || string.CompareOrdinal(entry.Key, upper) < 0));
}
