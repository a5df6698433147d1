internal sealed record Item(string Id, string Title, string Genre);

/// <summary>Invented books. The model sees only their ids, and knows nothing about genres.</summary>
internal static class Catalog
{
    private static readonly (string Name, string Subject)[] Genres =
    [
        ("Science fiction", "Planet"), ("Crime", "Witness"), ("Fantasy", "Dragon"), ("History", "Empire"),
        ("Cooking", "Kitchen"), ("Travel", "Road"), ("Nature", "Forest"), ("Romance", "Letter"),
        ("Computing", "Machine"), ("Music", "Song"), ("Sailing", "Harbor"), ("Gardening", "Orchard"),
    ];

    private static readonly string[] Adjectives =
    [
        "Last", "Silent", "Hidden", "Golden", "Distant", "Broken", "Northern", "Little", "Forgotten", "Endless",
        "Winter", "Second", "Wild", "Patient", "Midnight", "Crimson", "Curious", "Ancient", "Restless", "Perfect",
    ];

    public static readonly Item[][] Shelves =
    [
        .. Genres.Select(static (genre, shelf) => Adjectives.Select((_, place) => new Item(
            $"book-{(shelf * Adjectives.Length) + place}",
            $"The {Adjectives[(place + (3 * shelf)) % Adjectives.Length]} {genre.Subject}",
            genre.Name)).ToArray()),
    ];

    public static readonly Item[] Items = [.. Shelves.SelectMany(static shelf => shelf)];

    private static readonly HashSet<string> Ids = [.. Items.Select(static item => item.Id)];

    public static bool Contains(string id) => Ids.Contains(id);
}
