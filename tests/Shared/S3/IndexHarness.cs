using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives the index by its commands. It starts with one bucket.</summary>
internal sealed class IndexHarness
{
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(15);

    private ulong _index;
    private ulong _bodies;

    public IndexHarness(IStoreWriter? store = null, bool hasObjectLock = false)
    {
        Store = store ?? new CheckedStore(Machine);
        Machine.Open(Store);
        Ok(new CreateBucket("b", "ann", hasObjectLock));
    }

    public IndexMachine Machine { get; private set; } = new();

    public IStoreWriter Store { get; }

    public int Level { get; set; } = FeatureLevel.Newest;

    public long Clock { get; set; } = 1000;

    /// <summary>The wall clock. It starts at 2023-11-14T22:13:20Z.</summary>
    public long Wall { get; set; } = 1_700_000_000_000;

    public Bucket Bucket => BucketQueries.Find(Store, "b")!;

    public BucketRef Ref => Bucket.Ref;

    public List<BodyId> Trash => [.. BodyQueries.Trash(Store, max: int.MaxValue).Select(static body => body.Id)];

    /// <summary>The letters of the kinds of all rows, in order.</summary>
    public string RowKinds => string.Concat(Rows().Select(static row => (char)IndexRows.KindOf(row.Key)));

    [SuppressMessage("Security", "CA5351", Justification = "An ETag is an MD5.")]
    public static NewBody Inline(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        return new(bytes, null, Convert.ToHexStringLower(MD5.HashData(bytes)));
    }

    public NewBody Chunked(int length = 100)
    {
        var id = new BodyId(Bucket.SlotOf("b"), BodyQueries.Epoch(Store), 7, ++_bodies);
        return new(default, new(id, [new(new(9), 3, length, 0xABCD)]), $"{_bodies:x32}");
    }

    public byte[] Apply(byte[] command, bool finishes = true)
    {
        var reply = new ByteWriter();
        var stamp = HybridTime.FromUnixMilliseconds(Wall);
        Machine.Apply(new(new(++_index), stamp, command, Clock) { Level = Level }, Store, reply);
        if (finishes) { Machine.FlushBufferedWrites(Store); }
        return reply.ToArray();
    }

    public IndexReply Do(IndexCommand command) => IndexReply.Read(Apply(command.ToBytes()));

    public IndexReply Ok(IndexCommand command)
    {
        IndexReply reply = Do(command);
        Assert.Equal(IndexStatus.Ok, reply.Status);
        return reply;
    }

    /// <summary>Checks that a command gets a status and changes no row.</summary>
    public void Ignores(IndexCommand command, IndexStatus status)
    {
        List<string> before = HexRows();
        Assert.Equal(status, Do(command).Status);
        Assert.Equal(before, HexRows());
    }

    public IndexReply Put(string key, NewBody? body = null, ObjectSettings settings = default) =>
        Ok(new PutObject(Ref, key, body ?? Inline("x"), settings));

    public DeleteResult Delete(string key, VersionId? version = null, bool bypasses = false) =>
        Ok(new DeleteObjects(Ref, [new(key, version, default, bypasses)])).Deleted[0];

    public ObjectVersion? Find(string key, VersionId? version = null) =>
        ObjectQueries.Find(Store, Bucket, key, version);

    /// <summary>Uploads parts with the numbers 1, 3, 5 and so on. Returns the command that completes them.</summary>
    public CompleteUpload Upload(CreateUpload create, params NewBody[] parts)
    {
        UploadId id = Ok(create).Upload;
        for (int i = 0; i < parts.Length; i++) { Ok(new PutPart(Ref, create.Key, id, (2 * i) + 1, parts[i])); }
        return new(Ref, create.Key, id, [.. parts.Select((part, i) => new ListedPart((2 * i) + 1, part.ETag))], 1);
    }

    /// <summary>Advances both clocks. Returns the number of timers that this took.</summary>
    public int Pass(TimeSpan time)
    {
        Clock += (long)time.TotalMilliseconds;
        Wall += (long)time.TotalMilliseconds;
        int steps = 0;
        for (; Machine.NextDeadline <= Clock; steps++)
        {
            Assert.True(steps < 100, "The timers do not end.");
            Machine.ApplyTimer(new(++_index), Clock, Store);
            Machine.FlushBufferedWrites(Store);
        }

        return steps;
    }

    public void Restart()
    {
        Machine = new();
        Machine.Open(Store);
    }

    public List<(byte[] Key, byte[] Value)> Rows()
    {
        List<(byte[], byte[])> rows = [];
        using ICursor row = Store.OpenCursor([2], [4]);
        for (bool has = row.SeekFirst(); has; has = row.Next()) { rows.Add((row.Key.ToArray(), row.Value.ToArray())); }
        return rows;
    }

    public List<string> HexRows() =>
        [.. Rows().Select(static row => $"{Convert.ToHexString(row.Key)} {Convert.ToHexString(row.Value)}")];
}
