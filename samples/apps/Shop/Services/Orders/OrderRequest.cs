using Shop.Common;

namespace Shop.Orders;

/// <summary>The cart as the customer saw it at checkout. It has no prices, because the catalog decides them.</summary>
internal sealed record OrderRequest(string User, Line[] Lines)
{
    public string? Problem()
    {
        if (!Ids.IsValid(User)) { return $"The user id must have {Ids.Rule}."; }
        if (Lines.Length is < 1 or > Line.MaxLines) { return $"An order must have 1 to {Line.MaxLines} lines."; }
        if (!Lines.All(static line => line is { Quantity: >= 1 and <= Line.MaxQuantity } && Ids.IsValid(line.Product)))
        {
            return $"Each line must have a product id and a quantity from 1 to {Line.MaxQuantity}.";
        }

        return Lines.DistinctBy(static line => line.Product).Count() < Lines.Length
            ? "A product may appear in only one line."
            : null;
    }
}
