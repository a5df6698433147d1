namespace Quorate.Cli.Tests.Routines;

/// <summary>Names sections of the operations manual that a test follows. It fails if it leaves one out.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class FollowsAttribute(string page, params string[] headings) : Attribute
{
    public string Page => page;

    public IReadOnlyList<string> Headings => headings;

    public IEnumerable<Manual.Section> Sections => Headings.Select(heading =>
        Manual.Sections.SingleOrDefault(section => (section.Page, section.Heading) == (Page, heading))
        ?? throw new InvalidOperationException($"{Page} has no section '{heading}'."));
}
