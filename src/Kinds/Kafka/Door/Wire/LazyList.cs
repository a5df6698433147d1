using System.Collections;

namespace Quorate.Kafka.Door.Wire;

/// <summary>
/// Lists whose elements are created as a response is written. A short request can ask for a very long response, and
/// the memory budget counts only its bytes.
/// </summary>
internal static class LazyList
{
    /// <summary>Maps a list. Each access to an element calls the function.</summary>
    public static IReadOnlyList<T> Lazily<TSource, T>(this IReadOnlyList<TSource> source, Func<TSource, T> map) =>
        new Computed<T>(source.Count, index => map(source[index]));

    /// <summary>Returns a list whose elements are computed from their indexes.</summary>
    public static IReadOnlyList<T> Of<T>(int count, Func<int, T> create) => new Computed<T>(count, create);

    private sealed class Computed<T>(int count, Func<int, T> create) : IReadOnlyList<T>
    {
        public int Count => count;

        public T this[int index] => create(index);

        public IEnumerator<T> GetEnumerator() => Enumerable.Range(0, count).Select(create).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
