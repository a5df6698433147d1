using System.Text.Json;

namespace Quorate.Redis.Machine;

/// <summary>One step of a path.</summary>
/// <param name="Select">Returns the matches within a value. Its second argument is the document.</param>
/// <param name="IsStatic">True if the step is a single name or index.</param>
/// <param name="Name">The quoted name, if the step is a single name.</param>
internal sealed record JsonStep(
    Func<JsonItem, JsonItem, IEnumerable<JsonItem>> Select, bool IsStatic = false, ReadOnlyMemory<byte> Name = default)
{
    /// <summary>The step <c>*</c>.</summary>
    public static JsonStep All { get; } = new(static (item, _) => item.Children);

    /// <summary>The step <c>..</c>, which selects a container and all containers in it.</summary>
    public static JsonStep Descend(WorkBudget budget) => new((item, _) => Containers(item, budget));

    public static JsonStep Member(ReadOnlyMemory<byte> name) =>
        new((item, _) => item.Member(name.Span) is { } member ? [member] : [], IsStatic: true, name);

    /// <summary>Selects an element. As in Redis, an index before the start selects the first one.</summary>
    public static JsonStep Element(long index) =>
        new((item, _) => item.Element(index) is { } element ? [element] : [], IsStatic: true);

    public static JsonStep Slice(long start, long end, int stride) => new((item, _) => Slice(item, start, end, stride));

    /// <summary>Converts an index, which counts from the end if it is negative, to one from 0 to the count.</summary>
    public static int Clamp(long index, int count) => (int)Math.Clamp(index < 0 ? index + count : index, 0, count);

    private static IEnumerable<JsonItem> Slice(JsonItem array, long start, long end, int stride)
    {
        if (array.Kind != JsonValueKind.Array) { yield break; }
        List<JsonItem> items = array.Children;
        for (long i = Clamp(start, items.Count); i < Clamp(end, items.Count); i += stride)
        {
            yield return items[(int)i];
        }
    }

    private static IEnumerable<JsonItem> Containers(JsonItem top, WorkBudget budget)
    {
        var left = new Stack<JsonItem>([top]);
        while (left.TryPop(out JsonItem? item))
        {
            budget.Step();
            if (!item.IsContainer) { continue; }
            yield return item;
            for (int i = item.Children.Count - 1; i >= 0; i--) { left.Push(item.Children[i]); }
        }
    }
}

/// <summary>A parsed path in either syntax.</summary>
/// <param name="Steps">Its steps; none for the root.</param>
/// <param name="IsSingle">True for the legacy syntax, with which a command replies about one match only.</param>
/// <param name="Budget">Counts the work of the selection.</param>
internal sealed record JsonPath(List<JsonStep> Steps, bool IsSingle, WorkBudget Budget)
{
    private const long BytesPerMatch = 24;

    public bool IsRoot => Steps.Count == 0;

    /// <summary>Returns the matches in a document.</summary>
    public List<JsonItem> Select(JsonItem root)
    {
        List<JsonItem> matches = Select(root, root);
        Budget.Take(matches.Count * BytesPerMatch);
        return matches;
    }

    /// <summary>Returns the matches from a value of a document on.</summary>
    public List<JsonItem> Select(JsonItem start, JsonItem root)
    {
        List<JsonItem> matches = [start];
        long held = 0;
        foreach (JsonStep step in Steps)
        {
            Budget.Step(1 + matches.Count);
            var next = new List<JsonItem>();
            foreach (JsonItem match in matches.SelectMany(item => step.Select(item, root)))
            {
                Budget.Step();
                Budget.Take(BytesPerMatch);
                next.Add(match);
            }

            (matches, held) = (next, held + next.Count);
        }

        Budget.Release(held * BytesPerMatch);
        return matches;
    }
}
