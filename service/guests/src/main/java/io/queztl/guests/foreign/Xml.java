package io.queztl.guests.foreign;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import javax.xml.XMLConstants;
import javax.xml.parsers.DocumentBuilder;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NamedNodeMap;
import org.w3c.dom.NodeList;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/** An element of an untrusted XML document. Names are compared without their namespaces. */
record Xml(Element element) {
    private static final String MAX_DEPTH = "64";

    /** Returns the root. A document type is refused, and with it all entities. */
    static Xml parse(byte[] document) throws IOException {
        try {
            DocumentBuilderFactory factory = DocumentBuilderFactory.newDefaultNSInstance();
            factory.setFeature(XMLConstants.FEATURE_SECURE_PROCESSING, true);
            factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
            factory.setAttribute("jdk.xml.maxElementDepth", MAX_DEPTH);
            DocumentBuilder builder = factory.newDocumentBuilder();
            builder.setErrorHandler(new DefaultHandler()); // the usual one prints
            return new Xml(builder.parse(new ByteArrayInputStream(document)).getDocumentElement());
        } catch (SAXException | ParserConfigurationException e) {
            throw new IOException(
                    "its XML is invalid (%s)"
                            .formatted(ForeignVm.shown(String.valueOf(e.getMessage()))),
                    e);
        }
    }

    String name() {
        return element.getLocalName();
    }

    String text() {
        return element.getTextContent().strip();
    }

    /** Returns the text of the first such descendant; empty if there is none. */
    String text(String name) {
        return all(name).stream().findFirst().map(Xml::text).orElse("");
    }

    /** Returns the descendants that have a name, or {@code *} for all. */
    List<Xml> all(String name) {
        NodeList nodes = element.getElementsByTagNameNS("*", name);
        List<Xml> all = new ArrayList<>();
        for (int i = 0, count = nodes.getLength(); i < count; i++) {
            all.add(new Xml((Element) nodes.item(i)));
        }
        return all;
    }

    /** Returns the children that have a name, or {@code *} for all. */
    List<Xml> children(String name) {
        return all(name).stream()
                .filter(each -> element.equals(each.element.getParentNode()))
                .toList();
    }

    /** Returns an attribute; empty if there is none. */
    String attribute(String name) {
        NamedNodeMap all = element.getAttributes();
        for (int i = 0; i < all.getLength(); i++) {
            if (name.equals(all.item(i).getLocalName())) {
                return all.item(i).getNodeValue().strip();
            }
        }
        return "";
    }

    /** Returns an attribute of the first such descendant; empty if there is none. */
    String attribute(String descendant, String name) {
        return all(descendant).stream().findFirst().map(each -> each.attribute(name)).orElse("");
    }
}
