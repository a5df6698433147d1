namespace Quorate.Doors.Seeding;

/// <summary>Collects what a seed file declares for one keyspace.</summary>
/// <param name="keyspace">The step that creates the keyspace.</param>
/// <param name="kind">The name of its kind.</param>
/// <param name="source">The file.</param>
internal sealed class KeyspaceSeed(SeedStep keyspace, string kind, ISeedSource source)
{
    private readonly OrderedDictionary<string, SeedStep> _steps = new(StringComparer.Ordinal);

    public SeedStep Keyspace => keyspace;

    public string Kind => kind;

    public ISeedSource Source => source;

    /// <summary>Its definitions. Each comes after those that it needs.</summary>
    public IEnumerable<SeedStep> Steps => _steps.Values;

    public List<SeedData> Data { get; } = [];

    /// <summary>Reads each entry of a list. An error in one entry does not hide those in the others.</summary>
    public void Each(IEnumerable<SeedNode>? entries, Action<SeedNode> read)
    {
        foreach (SeedNode entry in entries ?? [])
        {
            try { read(entry); }
            catch (SeedException e) { source.Report(e.Message); }
        }
    }

    /// <summary>Returns a value, or the content of the file that it names.</summary>
    public SeedNode Resolve(SeedNode value) => !value.IsScalar ? value
        : source.Load(value) is [var only] ? only
        : throw value.Error("the file must have exactly one document");

    /// <summary>Adds a definition, and returns it.</summary>
    public SeedStep Add(SeedStep step)
    {
        (step.Keyspace, step.Needs) = (keyspace.Name, [keyspace, .. step.Needs]);
        string key = KeyOf(step.Type, step.Name, step.Scope);
        return _steps.TryAdd(key, step)
            ? step
            : throw step.At.Error($"the {step} is already declared on line {_steps[key].At.Line}");
    }

    /// <summary>Adds keys, items or objects.</summary>
    public void AddData(SeedStep owner, IEnumerable<SeedStep> entries) => Data.Add(new(owner, entries.Select(entry =>
    {
        entry.Keyspace = keyspace.Name;
        return entry;
    })));

    /// <summary>Returns a definition that was added, or null.</summary>
    public SeedStep? Find(string type, string name, string scope = "") =>
        _steps.GetValueOrDefault(KeyOf(type, name, scope));

    /// <summary>Returns the definition to which a value refers.</summary>
    public SeedStep Require(string type, SeedNode name, string scope = "") =>
        Find(type, name.Text, scope) ?? throw name.Error($"the file declares no valid {type} '{name.Text}'");

    private static string KeyOf(string type, string name, string scope) => $"{type}\0{scope}\0{name}";
}
