using System.Diagnostics.CodeAnalysis;

namespace Shop.Common;

/// <summary>The rule for ids that clients send, which become parts of keys and URLs.</summary>
/// <remarks>Routes apply it as the constraint <c>id</c>, for example <c>{user:id}</c>.</remarks>
internal sealed class Ids : IRouteConstraint
{
    public const string Rule = "1 to 64 letters, digits or dashes";

    public static bool IsValid([NotNullWhen(true)] string? id) =>
        id is { Length: >= 1 and <= 64 } && id.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-');

    public bool Match(
        HttpContext? httpContext, IRouter? route, string routeKey, RouteValueDictionary values,
        RouteDirection routeDirection) => IsValid(values[routeKey] as string);
}
