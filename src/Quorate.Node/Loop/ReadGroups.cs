namespace Quorate.Node.Loop;

/*
 * Reads that go on together while much has to be read from the disk. A thread of the pool takes what has ended until it begins: it lets the disk begin with all they look up, and
 * then answers one after the other. If each had a thread of its own, each would wait for the disk by itself, and to wake a thread costs more than the disk's work.
 */
internal sealed class ReadGroups(Action<IThreadPoolWorkItem> run)
{
    private const int MostReads = 8; // 4 and 16 were as fast.

    private readonly SpareRequests<Group> _spare = new();
    private readonly Lock _gate = new();
    private Group? _open;

    public void Add(PendingRead read)
    {
        Group group;
        bool isNew;
        lock (_gate)
        {
            isNew = _open is null;
            group = _open ??= _spare.Take() ?? new Group(this);
            group.Reads.Add(read);
            if (group.Reads.Count == MostReads) { _open = null; }
        }

        if (isNew) { run(group); }
    }

    private sealed class Group(ReadGroups groups) : IThreadPoolWorkItem
    {
        public List<PendingRead> Reads { get; } = new(MostReads);

        public void Execute()
        {
            lock (groups._gate)
            {
                if (groups._open == this) { groups._open = null; }
            }

            if (Reads.Count > 1)
            {
                foreach (PendingRead read in Reads) { read.PrefetchFor(); }
            }

            // Each may serve another request as soon as it was executed.
            foreach (PendingRead read in Reads) { ((IThreadPoolWorkItem)read).Execute(); }
            Reads.Clear();
            groups._spare.Give(this);
        }
    }
}
