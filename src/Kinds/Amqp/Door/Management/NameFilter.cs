using System.Text.RegularExpressions;

namespace Quorate.Amqp.Door.Management;

/// <summary>The parameters <c>name</c> and <c>use_regex</c> of a list. As in RabbitMQ, they ignore case.</summary>
/// <param name="Text">A part of the names, or a regular expression.</param>
/// <param name="IsRegex">True for a regular expression.</param>
internal readonly record struct NameFilter(string Text, bool IsRegex)
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(5);

    /// <summary>Returns the items whose names match.</summary>
    /// <exception cref="ManagementException">The expression is not valid, or takes too long.</exception>
    public List<T> Apply<T>(IEnumerable<T> items, Func<T, string> nameOf, TimeProvider time)
    {
        (string text, long start) = (Text, time.GetTimestamp());
        if (!IsRegex)
        {
            return [.. items.Where(one => nameOf(one).Contains(text, StringComparison.OrdinalIgnoreCase))];
        }

        try
        {
            var regex = new Regex(text, Options, MaxTime);
            return
            [
                .. items.Where(one => time.GetElapsedTime(start) <= MaxTime
                    ? regex.IsMatch(nameOf(one))
                    : throw new RegexMatchTimeoutException()),
            ];
        }
        catch (Exception e) when (e is RegexParseException or RegexMatchTimeoutException)
        {
            throw ManagementException.Invalid("'name' is not a valid .NET regular expression, or it is too slow.");
        }
    }
}
