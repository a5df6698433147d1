/// <summary>An invented user. The last like is held out: it is never sent, and the model should predict it.</summary>
internal sealed record SyntheticUser(string Name, string[] Training, string HeldOut)
{
    public const string Prefix = "synthetic-";

    /// <summary>Generates the same users on every run.</summary>
    public static SyntheticUser[] Generate(int count)
    {
        var random = new Random(1);
        return [.. Enumerable.Range(0, count).Select(number => Generate($"{Prefix}{number}", random))];
    }

    // A like comes from the user's first genre (60%), from the second (20%), or from any genre (20%).
    private static SyntheticUser Generate(string name, Random random)
    {
        (Item[] first, Item[] second) = (Pick(Catalog.Shelves), Pick(Catalog.Shelves));
        List<string> likes = [];
        for (int count = random.Next(5, 12); likes.Count < count;)
        {
            Item item = Pick(random.Next(10) switch { < 6 => first, < 8 => second, _ => Pick(Catalog.Shelves) });
            if (!likes.Contains(item.Id)) { likes.Add(item.Id); }
        }

        return new SyntheticUser(name, [.. likes[..^1]], likes[^1]);

        // Earlier choices are more likely, so there are bestsellers for the baseline to find.
        T Pick<T>(T[] choices) => choices[Math.Min(random.Next(choices.Length), random.Next(choices.Length))];
    }
}
