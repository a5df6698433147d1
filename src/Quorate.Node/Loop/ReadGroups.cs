namespace Quorate.Node.Loop;

/*
 * Batches the continuations of reads while many reads go to the disk. One pool thread takes the reads that have
 * completed by the time it starts, prefetches the blocks of all those reads, and then runs their continuations one
 * after another. With one thread per read, each thread would wait for the disk separately, and waking a thread costs
 * more than the disk read itself.
 */
internal sealed class ReadGroups(Action<IThreadPoolWorkItem> schedule)
{
    private const int MaxReads = 8; // In benchmarks, groups of 4 and 16 were equally fast.

    private readonly BoundedPool<Group> _spare = new();
    private readonly Lock _gate = new();
    private Group? _openGroup;

    public void Add(PendingRead read)
    {
        Group group;
        bool isNew;
        lock (_gate)
        {
            isNew = _openGroup is null;
            group = _openGroup ??= _spare.Take() ?? new Group(this);
            group.Reads.Add(read);
            if (group.Reads.Count == MaxReads) { _openGroup = null; }
        }

        if (isNew) { schedule(group); }
    }

    private sealed class Group(ReadGroups groups) : IThreadPoolWorkItem
    {
        public List<PendingRead> Reads { get; } = new(MaxReads);

        public void Execute()
        {
            lock (groups._gate)
            {
                if (groups._openGroup == this) { groups._openGroup = null; }
            }

            if (Reads.Count > 1)
            {
                foreach (PendingRead read in Reads) { read.PrefetchFor(); }
            }

            // A request object may be reused as soon as it has been executed.
            foreach (PendingRead read in Reads) { ((IThreadPoolWorkItem)read).Execute(); }
            Reads.Clear();
            groups._spare.Return(this);
        }
    }
}
