using System.Buffers.Binary;
using Quorate.Backup;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Simulation;
using Quorate.StateMachines;
using Quorate.Storage.Engine;

namespace Quorate.Server.Tests.Backup;

/// <summary>A real engine with numbered rows, as the only keyspace of a cluster.</summary>
internal sealed class BackedUpShard : IBackupSource, IDisposable
{
    public const string Name = "rows";

    private static readonly EngineKeys Keys =
        new(static key => key.Length, static _ => null, IsBulk: static key => key[^1] % 2 == 0)
        {
            HeadLength = static (key, _) => key[^1] % 2 == 0 ? null : 1,
        };

    private readonly SimDisk _disk = new();
    private readonly Random _random = new(1);
    private readonly RecordDumpContent _content = new(slots: null);
    private IReadView? _view;

    public BackedUpShard(int rows, int valueBytes)
    {
        Engine = Open();
        for (int row = 0; row < rows; row++) { Put(row, valueBytes); }
    }

    public StorageEngine Engine { get; private set; }

    public ReadCounter Counter { get; } = new();

    public ulong Cluster { get; set; } = 1;

    public bool IsOneMoment => true;

    public bool StartsIncrements { get; set; } = true;

    public bool IsFull { get; set; }

    private DumpHeader Header => new(Cluster, Since: 0, Revision: 1, Compacted: 1, "test");

    public static byte[] KeyOf(int row)
    {
        byte[] key = [2, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(1), row);
        return key;
    }

    public void Put(int row, int valueBytes)
    {
        byte[] value = new byte[valueBytes];
        _random.NextBytes(value.AsSpan(0, row % 3 == 0 ? valueBytes / 2 : valueBytes)); // Some values are compressed.
        Engine.Put(KeyOf(row), value);
    }

    /// <summary>Flushes, and runs the compactions that are then due.</summary>
    public void Flush()
    {
        Engine.RequestFlush();
        Publish();
        while (Engine.NextJob() is { } job)
        {
            job.Run();
            Engine.Complete(job, failed: false);
        }
    }

    public void Restart()
    {
        Flush();
        Dispose();
        Engine = Open();
    }

    /// <summary>Opens a view, which lasts until the next one.</summary>
    public SimRowSource Pin() => new([new(OpenView(), Header)], _content);

    /// <summary>Overwrites all values in value files, so that every read of one fails.</summary>
    public void DestroyValues()
    {
        foreach (string name in _disk.List(Name).Where(ValueFormat.IsName))
        {
            using IFile file = _disk.Open($"{Name}/{name}", OpenMode.ReadWrite);
            long end = ValueHashes.ReadHashesOffset(file, TableInspector.NumberOf(name)!.Value)!.Value;
            file.Write(ValueFormat.HeaderBytes, new byte[end - ValueFormat.HeaderBytes]);
        }
    }

    public Task<ClusterContents> DescribeAsync(CancellationToken stop) =>
        Task.FromResult(new ClusterContents(Cluster, [new(Name, "test", ShardId.First.Value, 0, 0, false)]));

    public IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) => IsFull ? null : Pin();

    public async Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop)
    {
        using var dump = new DumpWriter(Header, _content.Records(OpenView(), Header));
        for (var frame = new ByteWriter(); dump.MoveNext(frame); frame.Clear())
        {
            await to.WriteAsync(frame.WrittenMemory, stop);
        }
    }

    public void Dispose()
    {
        _view?.Dispose();
        Engine.Dispose();
    }

    private IReadView OpenView()
    {
        Publish();
        _view?.Dispose();
        return _view = Engine.OpenReadView();
    }

    private void Publish() => Engine.Publish(new(new(Engine.Applied.Index.Value + 1), new(1)));

    private StorageEngine Open()
    {
        var engine = StorageEngine.Open(_disk, Name, new() { Level0Files = 2, Counter = Counter }, Keys);
        engine.Level = FeatureLevel.Newest;
        return engine;
    }
}
